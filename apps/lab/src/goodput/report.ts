/** Results as tables in Markdown. */
import { percent, table } from '../output/table.js';
import { type Scheme, schemeNames, schemes } from './arq-theory.js';
import type { FaultRunSum } from './fault-run.js';
import type { Goodput } from './goodput.js';
import type { ProofRun } from './proof.js';

/** Returns the table of measured and theoretical goodput of all schemes, with one row for each loss rate. */
export function goodputTable(points: readonly Goodput[]): string {
  const losses = [...new Set(points.map(({ loss }) => loss))];
  const cell = (loss: number, scheme: Scheme) => {
    const point = points.find((each) => each.loss === loss && each.scheme === scheme);
    if (point === undefined) return ['', '', ''];
    const { measured, theoretical } = point;
    return [percent(measured, 2), percent(theoretical, 2), (measured / theoretical).toFixed(2)];
  };
  return table(
    ['loss', ...schemes.flatMap((scheme) => [schemeNames[scheme], 'theory', 'ratio'])],
    losses.map((loss) => [percent(loss), ...schemes.flatMap((scheme) => cell(loss, scheme))]),
  );
}

/** Returns the table with the results of the long runs. */
export function proofTable(runs: readonly ProofRun[]): string {
  const rows = runs.map(({ loss, outcome, goodput, ofBound, amplification }) => [
    percent(loss),
    outcome.delivered.toLocaleString('en'),
    outcome.wrong,
    outcome.restarts,
    percent(goodput, 2),
    `${ofBound.toFixed(3)}x`,
    `${amplification.toFixed(3)}x`,
    outcome.corrupt.toLocaleString('en'),
    outcome.duplicates.toLocaleString('en'),
    outcome.heldBlocksMax,
  ]);
  return table(
    [
      'loss',
      'blocks delivered',
      'lost, duplicated or out of order',
      'restarts',
      'goodput',
      '/ (1 - loss)',
      'transmissions per block * (1 - loss)',
      'corrupted and dropped',
      'duplicates dropped',
      'maximum blocks held by the receiver',
    ],
    rows,
  );
}

/** Returns the results of a batch of fault injection runs in one line. */
export function faultRunLine(sum: FaultRunSum): string {
  const count = (number: number) => number.toLocaleString('en');
  return (
    `${count(sum.runs)} runs: ${count(sum.blocks)} blocks in ${count(sum.sent)} transmissions, ${count(sum.corrupt)} corrupted ` +
    `and ${count(sum.duplicates)} duplicate frames dropped, ${count(sum.reconnects)} broken links, ${count(sum.senderRestarts)} crashes of ` +
    `senders and ${count(sum.receiverRestarts)} of receivers; ${sum.broken.length === 0 ? 'no rule was violated' : `${sum.broken.length} runs violated a rule`}\n`
  );
}
