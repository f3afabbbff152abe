/**
 * Planted bugs in the code that founds a cluster, admits nodes, and changes the voters according to the `peers` option
 * or after a divergence. The simulation of deploys must find every one.
 */
import { inNode, type PlantedBug } from '../bugs/planted-bug.js';

/** All planted bugs. */
export const deployBugs: readonly PlantedBug[] = [
  inNode(
    'silent-node-is-empty',
    'founds a cluster although a listed node does not answer (once in Synod)',
    {
      file: 'node/joining/cluster-search.ts',
      from: 'const obstacles = new Map(problems);',
      to: 'const obstacles = new Map(answers.length < 3 ? problems : []);',
    },
    // The admission would wait for the silent founder too, so the bug needs both changes.
    {
      file: 'node/identity/admission.ts',
      from: 'return founders - 1;',
      to: 'return Math.min(Math.floor(founders / 2) + 1, founders - 1);',
    },
  ),
  inNode('list-without-majority', 'changes the voters although most of them have another list', {
    file: 'node/members/voter-changes.ts',
    from: '...(hasMajority ? [] : otherVoters)',
    to: '',
  }),
  inNode('list-without-its-nodes', 'changes the voters although a listed node has another list', {
    file: 'node/members/voter-changes.ts',
    from: '[...needed, ',
    to: '[',
  }),
  inNode('list-applied-again', "compares a list with the voters, and so undoes an operator's change", {
    file: 'node/identity/wanted-voters.ts',
    from: 'driver.members.membership.listedVoters ?? incarnations.identity.founders',
    to: 'votersOf(driver.members.membership)',
  }),
  inNode('uncommitted-assignment-admits', 'admits a node by an assignment that is only proposed', {
    file: 'node/members/assigner.ts',
    from: 'this.isPending = true;',
    to: 'this.isPending = true; incarnations.learnAssignments(incarnations.identity.id, target.assignments);',
  }),
  inNode('records-admit', 'admits any node that a majority of the founders has recorded', {
    file: 'node/identity/admission.ts',
    from: '(this.isFounder && this.acceptances >= this.acceptancesNeeded)',
    to: 'this.acceptances >= (this.isFounder ? this.acceptancesNeeded : Math.floor(this.#others.size / 2) + 1)',
  }),
  inNode('diverged-voters-confirm', 'accepts a majority of voters that have all diverged (once in Synod)', {
    file: 'node/applying/verdict.ts',
    from: ".filter((voter) => standings.get(voter) !== 'diverged')",
    to: '',
  }),
  inNode('last-correct-voter-removed', 'removes the last voter that has not diverged (once in Synod)', {
    file: 'node/members/member-change.ts',
    from: 'checkUnmarkedVoter(own, voters, able);',
    to: '',
  }),
];
