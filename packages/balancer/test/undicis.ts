/** The maintained major versions of undici that run on this version of Node, all with the types of version 7. */
import * as seven from 'undici';
import * as six from 'undici-6';

const hasEight = Number.parseInt(process.versions.node, 10) >= 22;
const modules: unknown[] = [six, seven, ...(hasEight ? [await import('undici-8')] : [])];

/** Each major version with its module. */
export const undicis = modules.map((module, at) => [6 + at, module as typeof seven] as const);
