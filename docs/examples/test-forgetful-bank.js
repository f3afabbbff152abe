import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { simulate } from '@synod/simulator';
import { Bank } from './bank.js';

// #region mistake
/** The mistake: a snapshot without the answers. After a restore, a repeated transfer is done twice. */
class ForgetfulBank extends Bank {
  contents() {
    return { balances: this.balances };
  }
}
// #endregion mistake

const account = (random) => random.integer(0, 3);
const subject = {
  engine: { create: createRaftEngine, codec: raftMessageCodec },
  workload: {
    createMachine: () => new ForgetfulBank(),
    next: ({ client, sequence: number, random }) => ({
      client,
      number,
      from: account(random),
      to: account(random),
      amount: random.integer(1, 50),
    }),
    encode: (transfer) => new TextEncoder().encode(JSON.stringify(transfer)),
    withoutAnswer: 'repeat',
    check: (bank) => (bank.total() === 300 ? undefined : `the accounts hold ${bank.balances}`),
  },
};

// #region search
const report = await simulate({ ...subject, seeds: [1, 500] });
console.log(report.explanation);

// The script is all that is needed to see it again: keep it as a regression test.
const kept = JSON.stringify(report.failure?.script);
console.log('kept:', kept);
const again = await simulate({ ...subject, script: kept });
console.log('again:', again.explanation.split('\n')[0]);
// #endregion search
