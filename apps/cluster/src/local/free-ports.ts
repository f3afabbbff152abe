/**
 * Chooses ports for a cluster on one machine. Nodes must know each other's ports before they start and keep them across
 * restarts, so the ports are chosen in advance. Automatically chosen ports lie below the ephemeral port range, which
 * starts at 32768 on Linux and at 49152 according to IANA. Otherwise an outgoing connection could take the port of a
 * killed node.
 */
import * as net from 'node:net';
import { SynodError } from '@synod/core';
import { ListenError } from '@synod/etcd-server/internal/http';

const lowestPort = 20_000;
const highestPort = 32_000;
const attemptsMax = 200;

/** The ports of a cluster. */
export interface ClusterPorts {
  /** Port of the gateway. */
  readonly gateway: number;
  /** The nodes' ports for clients. */
  readonly clients: readonly number[];
  /** The nodes' ports for peers. */
  readonly peers: readonly number[];
}

/** Returns why a port cannot be used, or `undefined` if it is free. */
async function tryPort(host: string, port: number): Promise<Error | undefined> {
  return await new Promise((resolve) => {
    const probe = net.createServer();
    probe.once('error', resolve);
    probe.listen({ host, port, exclusive: true }, () => probe.close(() => resolve(undefined)));
  });
}

/**
 * Chooses the ports of a cluster. The nodes' client ports follow the gateway's port, and each peer port is 50 above the
 * node's client port: with the gateway on 8700, the first node gets 8701 and 8751. The last resort is random ports.
 *
 * @param host - Host of the gateway; the nodes listen on 127.0.0.1.
 * @param port - Port of the gateway; 0 for any.
 * @param exact - Whether the user requested this port, so that no other may be used.
 * @throws {@link ListenError} when the requested port is in use.
 */
export async function choosePorts(
  host: string,
  nodes: number,
  port: number,
  exact: boolean,
): Promise<ClusterPorts> {
  if (port === 0) return await anyPorts(host, nodes);
  for (let gateway = port; gateway < port + 1_000; gateway += 100) {
    const problem = await tryPort(host, gateway);
    if (problem !== undefined && exact) throw new ListenError(host, gateway, problem);
    if (problem !== undefined) continue;
    const adjacent = portsAfter(gateway, nodes);
    if (await areFree(adjacent)) return adjacent;
    if (exact) return { ...(await anyPorts(host, nodes)), gateway };
  }
  return await anyPorts(host, nodes);
}

function portsAfter(gateway: number, nodes: number): ClusterPorts {
  const ordinals = Array.from({ length: nodes }, (_, position) => position + 1);
  return {
    gateway,
    clients: ordinals.map((ordinal) => gateway + ordinal),
    peers: ordinals.map((ordinal) => gateway + 50 + ordinal),
  };
}

async function areFree({ clients, peers }: ClusterPorts): Promise<boolean> {
  if (peers.some((port) => port > 65_535)) return false;
  const problems = await Promise.all([...clients, ...peers].map((port) => tryPort('127.0.0.1', port)));
  return !problems.some(Boolean);
}

/** Chooses ports at random, so that two clusters that start at the same time rarely try the same ports. */
async function anyPorts(host: string, nodes: number): Promise<ClusterPorts> {
  const found = new Set<number>();
  for (let attempt = 0; attempt < attemptsMax && found.size < 1 + 2 * nodes; attempt++) {
    const port = lowestPort + Math.floor(Math.random() * (highestPort - lowestPort));
    if (!(await tryPort(host, port)) && !(await tryPort('127.0.0.1', port))) found.add(port);
  }
  const [gateway, ...others] = found;
  if (gateway === undefined || others.length < 2 * nodes) {
    const message = `no ${1 + 2 * nodes} free ports were found between ${lowestPort} and ${highestPort}: choose one with --port`;
    throw new SynodError({ code: 'LISTEN_FAILED', message });
  }
  return { gateway, clients: others.slice(0, nodes), peers: others.slice(nodes) };
}
