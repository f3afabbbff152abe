/** The parts of the simulator from which Synod's own tools build other simulations. Not a stable interface. */
export { drawMachinePace } from './cluster-options.js';
export { Machine } from './machine.js';
export { SimulatedNetwork } from './simulated-network.js';
export { describeError, promiseSettler, World } from './world.js';
