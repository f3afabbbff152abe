import {
  type ApplicationReport,
  type ApplicationScript,
  applicationFaultKinds,
  drawApplicationScript,
  explainApplications,
  parseApplicationScript,
  runApplications,
  type Stage,
  shrinkApplications,
} from '@synod/simulator/internal/applications';
import type * as synod from 'synod';
import type { Outputs, Parts, Run, RunnableScript, RunOptions, Simulation } from '../simulation.js';
import { machineApplication } from './machine-application.js';
import { storeApplication } from './store-application.js';

/** Returns the simulation of applications. */
export function applicationSimulation(options: RunOptions): Simulation {
  const { engine, nodes, product } = options;
  const faults = applicationFaultKinds.filter((kind) => options.faults?.includes(kind) ?? true);
  const run = async (script: ApplicationScript, parts: Parts, kept?: Outputs) => {
    const library = await loadLibrary(parts.synod);
    const web = parts.web ?? (await import('synod/internal'));
    const createApplication = (stage: Stage) =>
      script.product === 'store' ? storeApplication(stage, library) : machineApplication(stage, library, web);
    const { NODE_ENV } = process.env;
    // Every tenth seed uses development mode, in which a client does not warn about a job that is started twice.
    process.env.NODE_ENV = script.seed % 10 === 0 ? 'development' : 'production';
    try {
      return await runApplications(script, { engine, createApplication, ...kept });
    } finally {
      if (NODE_ENV === undefined) delete process.env.NODE_ENV;
      else process.env.NODE_ENV = NODE_ENV;
    }
  };
  const runOf = (report: ApplicationReport, parts: Parts): Run => {
    const { script, finding, virtualMs, ...counts } = report;
    return {
      result: { ...counts, seed: script.seed, rule: finding?.rule, virtualUs: virtualMs * 1000 },
      script,
      explanation: explainApplications(report),
      size: { node: script.nodes, fault: script.faults.length, request: report.answered },
      shrink: async (isQuick) =>
        runOf(await shrinkApplications(report, (smaller) => run(smaller, parts), isQuick ? 8 : 40), parts),
    };
  };
  const runnable = (script: ApplicationScript): RunnableScript => ({
    faults: script.faults.length,
    run: async (parts = {}, outputs) => runOf(await run(script, parts, outputs), parts),
  });
  return {
    situations: [],
    draw: (seed) => runnable(drawApplicationScript(seed, { product, nodes, faults })),
    parse: (json) => runnable(parseApplicationScript(json)),
  };
}

const loaded = new WeakSet<object>();

/**
 * Returns the package `synod`, after preloading modules that `embed` and `open` import on demand. A run in virtual
 * time cannot wait for a module to load. Deliberately invalid calls of both functions trigger the imports.
 */
export async function loadLibrary(planted: typeof synod | undefined): Promise<typeof synod> {
  const library = planted ?? (await import('synod'));
  if (loaded.has(library)) return library;
  await Promise.allSettled([
    library.embed({ serve: {} } as never),
    library.open(undefined as never),
    import('@synod/telemetry'),
  ]);
  loaded.add(library);
  return library;
}
