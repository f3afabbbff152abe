/** The playground's comparison of balancing strategies: each gets the same requests and the same simulated servers. */
import { Balancer, LeastRequest, RoundRobin, SmoothWeightedRoundRobin } from '@synod/balancer';

const requestCount = 120;
const intervalMs = 10;
const strategies = [
  ['Round robin', RoundRobin],
  ['Weighted round robin', SmoothWeightedRoundRobin],
  ['Least request', LeastRequest],
] as const;

/** Returns for each strategy the server and the response time of every request. A server handles one request at a time. */
export function compareStrategies(servers: readonly { id: string; weight: number; serviceMs: number }[]) {
  return strategies.map(([name, Strategy]) => {
    const endpoints = servers.map((server) => ({ ...server, finishes: new Map<number, () => void>() }));
    const balancer = new Balancer({ endpoints, strategy: new Strategy() });
    const requests: { server: string; responseMs: number }[] = [];
    for (let nowMs = 0; requests.length < requestCount; nowMs++) {
      for (const { finishes } of endpoints) finishes.get(nowMs)?.();
      const pick = nowMs % intervalMs === 0 ? balancer.pick({ nowMs }) : undefined;
      if (pick?.type !== 'picked') continue;
      const { id, serviceMs, finishes } = pick.endpoint;
      const endMs = Math.max(nowMs, ...finishes.keys()) + serviceMs;
      finishes.set(endMs, () => balancer.done(pick, { result: 'success', nowMs: endMs }));
      requests.push({ server: id, responseMs: endMs - nowMs });
    }
    return { name, requests, slowestMs: Math.max(...requests.map(({ responseMs }) => responseMs)) };
  });
}
