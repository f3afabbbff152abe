/** Version of the program, from its package.json. */
import { readFileSync } from 'node:fs';
import { fieldOf, parseJson } from '@synod/etcd-server/internal/http';

// The same relative path works from `src` and from `dist`, because both are directly below the package's folder.
const manifest = parseJson(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));

/** Version of the program, such as `0.1.0`. */
export const version = String(fieldOf(manifest, 'version') ?? 'unknown');
