/** Addresses on the simulated network: which nodes can connect, and the requests that nodes send to an address. */
import type { NodeId } from '@synod/core';
import type { JoinRequest, MemberList, PeerNetwork } from '@synod/node/internal';
import { sleep } from '@synod/node/internal/tasks';
import type { Machine } from './machine.js';
import { NoAnswerError } from './runtime-subject.js';
import type { SimulatedNetwork } from './simulated-network.js';

/** A process that listens on an address. */
interface Listener {
  readonly machine: Machine;
  readonly process: number;
  readonly address: string;
  /** Addresses at which its transport expects its peers. */
  peers: ReadonlyMap<NodeId, string>;
  answer?: (request: JoinRequest) => Promise<MemberList>;
}

/** Time after which a request without an answer fails, in milliseconds. */
const requestMs = 4500;

/** The addresses of a cluster. */
export class SimulatedAddresses {
  readonly #network: SimulatedNetwork;
  readonly #listeners = new Map<NodeId, Listener>();

  constructor(network: SimulatedNetwork) {
    this.#network = network;
    // As in the real transport, the node with the smaller id dials, and the other accepts only nodes that it knows.
    network.mayConnect = (...ids) => {
      const [dialer, listener] = ids.sort().map((id) => this.#listeners.get(id));
      if (dialer === undefined || listener === undefined) return false;
      return (
        listener.peers.has(dialer.machine.id) && dialer.peers.get(listener.machine.id) === listener.address
      );
    };
  }

  /** Lets the current process of a machine listen on an address. */
  listen(machine: Machine, address: string): PeerNetwork {
    const { id, process, disk } = machine;
    const listener: Listener = { machine, process, address, peers: new Map() };
    this.#listeners.set(id, listener);
    return {
      address,
      savedMembers: disk.members,
      // The sleep simulates the disk's latency. If the process crashes during it, the write is lost.
      saveMembers: async (members) => {
        await sleep(machine.clock, 2 * machine.diskFactor);
        disk.members = members;
      },
      updatePeers: (peers) => {
        listener.peers = new Map(Object.entries(peers));
        this.#network.review(id);
      },
      askToJoin: (to, request) => this.#ask(listener, to, request),
      onJoin: (answer) => {
        listener.answer = answer;
      },
    };
  }

  #ask(sender: Listener, address: string, request: JoinRequest): Promise<MemberList> {
    const network = this.#network;
    const delayUs = network.random.integer(20, 400);
    const receiver = [...this.#listeners.values()].find(
      (each) => each.address === address && isRunning(each),
    );
    return new Promise((resolve, reject) => {
      const { answer, machine } = receiver ?? {};
      if (answer === undefined || machine === undefined || network.isCut(sender.machine.id, machine.id))
        return void sender.machine.later(delayUs, () => reject(new NoAnswerError(address, 'none')));
      sender.machine.clock.after(requestMs, () => reject(new NoAnswerError(address, 'unknown')));
      machine.later(delayUs, () => {
        const outcome = answer(request);
        const reply = () => isRunning(sender) && sender.machine.later(delayUs, () => resolve(outcome));
        outcome.then(reply, reply);
      });
    });
  }
}

function isRunning({ machine, process }: Listener): boolean {
  return machine.process === process;
}
