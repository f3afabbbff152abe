/** The gRPC health service. */
import type { StandardServices } from './messages.js';
import { RpcError, status } from './rpc.js';
import { methods } from './schema.js';

const serving = 1;
const notServing = 2;
const serviceUnknown = 3;
const pollMs = 250;

/**
 * Returns the handlers. Every service reports the same status as the server as a whole. In the health protocol, an
 * empty service name stands for the whole server.
 */
export function healthService(isServing: () => boolean): StandardServices['Health'] {
  const statusOf = (service: string): number => {
    if (service !== '' && !methods.some((method) => method.service === service)) return serviceUnknown;
    return isServing() ? serving : notServing;
  };
  return {
    Check({ service }) {
      const current = statusOf(service);
      if (current === serviceUnknown) throw new RpcError(status.notFound, 'unknown service');
      return { status: current };
    },
    Watch(sink) {
      let timer: NodeJS.Timeout | undefined;
      let reported: number | undefined;
      const report = (service: string): void => {
        const current = statusOf(service);
        if (current !== reported) sink.write({ status: current });
        reported = current;
      };
      return {
        onMessage({ service }) {
          timer = setInterval(report, pollMs, service);
          report(service);
        },
        onClose: () => clearInterval(timer),
      };
    },
  };
}
