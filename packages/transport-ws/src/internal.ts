/** Pacing of client input, for the other packages of Synod. Not a public interface: it can change in any release. */
export { paceInput, runInOrder, runLater, turnHasTime } from './listener/turns.js';
