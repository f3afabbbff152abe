/** The table of marks in the guide "Troubleshooting" is generated from the node's table. Update it with `vitest -u`. */
import { doubtsOf } from '@synod/node/internal';
import { it } from 'vitest';
import { expectGeneratedPart } from '../../.config/generated-part.js';

const starts = { refuses: 'refused', repairs: 'runs, to be repaired' };
const backups = {
  noVote: 'does not count towards the majority',
  noState: 'cannot supply the state',
  incomplete: 'supplies its log, but makes the backup incomplete',
};
const recoveries = { refuses: 'refused', removes: 'allowed' };

it('the guide lists every mark that casts doubt on a disk', () => {
  const rows = doubtsOf({ get: () => '' }).map(({ name, meaning, code, start, backup, recovery }) => {
    const inBackup = backup.map((limit) => backups[limit]).join(', and ');
    return [`\`${name}\``, meaning, `\`${code}\``, starts[start], inBackup, recoveries[recovery]];
  });
  const head = ['mark', 'meaning', 'error', 'start', 'backup from disks', 'recovery'];
  const lines = [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`);
  expectGeneratedPart('troubleshooting.md', 'marks', lines.join('\n'));
});
