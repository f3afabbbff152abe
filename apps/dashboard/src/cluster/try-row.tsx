/** Row for requests to the cluster: puts, gets or deletes a key and shows the result. */

import { useEffect, useState } from 'preact/hooks';
import { Button } from '../components/button.js';
import { Checkbox, TextField } from '../components/fields.js';
import { Sentence } from '../components/sentence.js';
import { WholeText } from '../components/whole-text.js';
import { formatCount, formatLatency } from '../formatting.js';
import type { ExplainDocument } from '../gateway/documents.js';
import {
  type KeyValueAnswer,
  type KeyValueResult,
  type Operation,
  problemOfKey,
  type RequestProblem,
  requestKey,
} from '../gateway/gateway-requests.js';

interface TryRowProperties {
  readonly verdict: ExplainDocument['verdict'] | undefined;
  readonly initialKey: string;
  /** Called with the key of each request, unless it cannot be sent. */
  readonly onKey: (key: string) => void;
  /** Called after a get that the user was allowed to make. */
  readonly onRead: () => void;
}

/** A request that has no answer yet. */
type Pending = Pick<KeyValueAnswer, 'operation' | 'key'>;

const pendingVerbs = { put: 'Putting', get: 'Getting', delete: 'Deleting' } as const;

/** Row for requests to the cluster. */
export function TryRow({ verdict, initialKey, onKey, onRead }: TryRowProperties) {
  const [key, setKey] = useState(initialKey);
  const [value, setValue] = useState('teal');
  const [isStale, setStale] = useState(false);
  const [running, setRunning] = useState<Pending>();
  const [result, setResult] = useState<KeyValueResult>();

  // Clear the error once the cluster has recovered, unless the failed request may have taken effect.
  useEffect(() => {
    if (verdict !== undefined && verdict !== 'unavailable' && verdict !== 'changing')
      setResult((last) => (last?.type === 'problem' && last.effect === 'none' ? undefined : last));
  }, [verdict]);

  async function run(operation: Operation): Promise<void> {
    setRunning({ operation, key });
    if (problemOfKey(key) === undefined) onKey(key);
    const consistency = isStale ? 'stale' : 'linearizable';
    const received = await requestKey({ operation, key, value, consistency });
    setRunning(undefined);
    setResult(received);
    if (operation === 'get' && received.type !== 'problem') onRead();
  }

  return (
    <div class="panel is-try">
      <h3>Try it</h3>
      <form
        class="try"
        onSubmit={(event) => {
          event.preventDefault();
          void run('put');
        }}
      >
        <TextField label="Key" name="key" state={[key, setKey]} />
        <TextField label="Value" name="value" state={[value, setValue]} />
        <div class="toolbar">
          <Button type="submit" class="is-primary" isDisabled={running !== undefined}>
            Put
          </Button>
          <Button isDisabled={running !== undefined} onClick={() => void run('get')}>
            Get
          </Button>
          <Button isDisabled={running !== undefined} onClick={() => void run('delete')}>
            Delete
          </Button>
          <Checkbox
            label="stale read"
            hint="Reads from one node only. The result may be out of date."
            state={[isStale, setStale]}
          />
        </div>
      </form>
      <div class="request-result" role="status" aria-live="polite" aria-busy={running !== undefined}>
        {running === undefined ? <Result result={result} /> : <Waiting request={running} />}
      </div>
    </div>
  );
}

function Waiting({ request: { operation, key } }: { readonly request: Pending }) {
  return (
    <>
      <p class="outcome is-pending">
        {pendingVerbs[operation]} <WholeText title="Key" text={key} />
      </p>
      <p class="facts">Waiting for the cluster to answer…</p>
    </>
  );
}

function Result({ result }: { readonly result: KeyValueResult | undefined }) {
  if (result === undefined)
    return (
      <p class="empty">
        A put succeeds when a majority of the nodes has stored it. Each node shows its own copy.
      </p>
    );
  if (result.type === 'problem') return <Problem problem={result} />;
  const { revision, modRevision, node, latencyMs } = result;
  const facts = [
    revision !== undefined && `revision ${formatCount(revision)}`,
    modRevision !== undefined && `changed at ${formatCount(modRevision)}`,
    node !== undefined && `answered by ${node}`,
    formatLatency(latencyMs),
  ];
  return (
    <>
      <Outcome result={result} />
      <p class="facts">{facts.filter(Boolean).join(' · ')}</p>
    </>
  );
}

function Outcome({ result }: { readonly result: KeyValueAnswer }) {
  const key = <WholeText title="Key" text={result.key} />;
  if (result.type === 'missing' || result.deleted === 0) return <p class="outcome">Key not found: {key}</p>;
  if (result.operation === 'delete') return <p class="outcome">Deleted {key}</p>;
  return (
    <p class="outcome">
      {result.operation === 'put' ? 'Put' : 'Got'} {key} ={' '}
      {result.value ? <WholeText title="Value" text={result.value} /> : <em>empty</em>}
    </p>
  );
}

function Problem({ problem }: { readonly problem: RequestProblem }) {
  return (
    <>
      {/* The message of this code says it already. */}
      {problem.code !== 'OUTCOME_UNKNOWN' && (
        <p class="facts">
          {problem.effect === 'none'
            ? 'The request had no effect.'
            : 'The request may have taken effect, or may still do so.'}
        </p>
      )}
      <p class="outcome is-problem">
        <code>{problem.code}</code> <Sentence text={problem.message} />
      </p>
    </>
  );
}
