// Checks the built site: every link within it has a target, headings included, typical searches find the right guide,
// the name of a main export finds its page, the usual names of an algorithm lead to it, the licenses of Synod and of
// libraries are served, the API reference has the guides' font and links, a variant of a union begins with `type`, and all
// files together stay small enough to host and to clone. VitePress itself refuses links to missing pages, but not to
// missing headings. What needs a browser is in apps/dashboard/test/site.test.ts.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { noticesFile } from './.vitepress/notices.js';
import { readSearchEntries } from './.vitepress/reference.js';
import { repository } from './brand.js';
import { firstHits } from './search-site.js';

const site = fileURLToPath(new URL('.vitepress/dist', import.meta.url));
const siteBytesMax = 25 * 1024 * 1024;
/** What users type, and the page that must be among the first three hits. If one fails, change headings or ranking. */
const searches = {
  install: '/guide/getting-started',
  'link shortener': '/guide/tutorial-raft',
  'raft tutorial': '/guide/tutorial-raft',
  'log shipping': '/guide/tutorial-delivery',
  'balance three servers': '/guide/tutorial-balancer',
  'lock service': '/guide/tutorial',
  'known limits': '/guide/known-limits',
  windows: '/guide/tools',
  cron: '/guide/cron-jobs',
  'how to run a scheduled task only once': '/guide/cron-jobs',
  sharding: '/guide/share-work',
  'next.js': '/guide/frameworks',
  migration: '/guide/etcd-command',
  'graceful shutdown': '/guide/graceful-shutdown',
  withLock: '/api/etcd-client/interfaces/Client',
  'leader election': '/guide/leader-election',
  'distributed lock': '/guide/locks',
  'fencing token': '/guide/locks',
  'service discovery': '/guide/service-discovery',
  zookeeper: '/guide/coming-from',
  idempotency: '/guide/write-a-machine',
  'test state machine': '/guide/testing-your-application',
  'load balancing': '/guide/balancing',
  websocket: '/packages/transport-ws',
  'websocket proxy': '/guide/balancer-front',
  'live view': '/guide/live-views',
  realtime: '/guide/live-views',
  'live counter': '/guide/transport-clients',
  'raft vs paxos': '/guide/raft-and-paxos',
  docker: '/guide/deployment',
  tls: '/guide/security',
  'add node': '/guide/members',
  backup: '/guide/backup',
  prometheus: '/guide/monitoring',
  'disk full': '/guide/troubleshooting',
  'lost quorum': '/guide/troubleshooting',
  NO_LEADER: '/guide/troubleshooting',
  UNPROTECTED: '/packages/synod',
  compaction: '/guide/etcd-api',
  kubernetes: '/guide/kubernetes',
  'feature flags': '/guide/feature-flags',
  'migrate from etcd': '/guide/etcd-command',
};
/** Queries whose first hit must be this section. */
const firstSections = {
  '/guide/safe-use#rules-for-safe-use': [
    'power cut',
    'power failure',
    'power outage',
    'power loss',
    'blackout',
  ],
  '/guide/deployment#production-checklist': ['production checklist'],
};
/**
 * The basic algorithms of the six packages: an export, the page that explains it, and its usual names. The search must find
 * that page by each name, and a row of the API's front page must have the first name and a link to the export.
 */
const algorithms = [
  ['createRaftEngine', '/packages/raft', ['Raft', 'log replication']],
  ['createMultiPaxosEngine', '/guide/raft-and-paxos', ['Multi-Paxos', 'multipaxos']],
  ['SingleDecreePaxos', '/guide/single-decree-paxos', ['single-decree Paxos', 'basic Paxos', 'Paxos']],
  ['checksum', '/guide/checksums', ['sum modulo a prime', 'checksum']],
  ['crc32c', '/guide/checksums', ['CRC-32C', 'crc32', 'cyclic redundancy check']],
  ['DeliverySender', '/guide/ack-retry', ['ack-retry', 'ARQ', 'retransmission', 'sliding window']],
  ['DeliveryReceiver', '/guide/ack-retry', ['selective repeat', 'go-back-N', 'stop-and-wait']],
  ['RoundRobin', '/guide/balancing', ['round robin']],
  ['SmoothWeightedRoundRobin', '/guide/balancing', ['weighted round robin', 'WRR']],
  ['LeastRequest', '/guide/balancing', ['least request', 'least connections', 'least loaded']],
  ['PeakEwma', '/guide/balancing', ['peak EWMA', 'power of two choices', 'P2C']],
  ['RingHash', '/guide/balancing', ['consistent hashing', 'ring hash']],
  ['Maglev', '/guide/balancing', ['Maglev']],
  ['EndpointHealth', '/guide/balancer-health', ['outlier detection', 'circuit breaker', 'health check']],
  ['PhiAccrualDetector', '/guide/balancing', ['phi accrual', 'failure detector']],
  ['typedCalls', '/guide/transport', ['RPC', 'remote procedure call']],
  ['ByteWriter', '/packages/core', ['binary codec']],
  ['Random', '/packages/core', ['seeded random numbers']],
];
/** Libraries that reach the site by each of its ways: the playground, the theme, the search, the fonts and the API reference. */
const libraries = [
  'preact',
  'uplot',
  'vitepress',
  '@vue/runtime-core',
  'minisearch',
  '@fontsource/inter',
  'typedoc',
  'lunr',
];

const files = readdirSync(site, { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile())
  .map((entry) => path.join(entry.parentPath, entry.name));
const pages = new Map(
  files.filter((file) => file.endsWith('.html')).map((file) => [urlOf(file), readPage(file)]),
);
const problems = [...pages].flatMap(([url, { links }]) => links.flatMap((link) => brokenLink(url, link)));
problems.push(...failedSearches(), ...failedFirstHits(), ...unlistedAlgorithms(), ...missingNotices());
problems.push(...missingLicense(), ...missingFont(), ...missingHeaderLinks(), ...lateDiscriminants());

const bytes = files.reduce((sum, file) => sum + statSync(file).size, 0);
const megabytes = (bytes / 1024 / 1024).toFixed(1);
if (bytes > siteBytesMax)
  problems.push(`the site has ${megabytes} MiB: at most ${siteBytesMax / 1024 / 1024} are allowed`);
for (const problem of problems) console.error(problem);
console.log(`site: ${pages.size} pages, ${megabytes} MiB, ${problems.length} problems`);
process.exitCode = problems.length > 0 ? 1 : 0;

function urlOf(file) {
  return withoutExtension(`/${path.relative(site, file).split(path.sep).join('/')}`);
}

function withoutExtension(url) {
  return url.replace(/((?<=\/)index)?\.html$/, '');
}

function readPage(file) {
  const html = readFileSync(file, 'utf8');
  // A page of the API reference has no element `main`.
  const content = /<main.*<\/main>/s.exec(html)?.[0] ?? html.slice(html.indexOf('<body'));
  return {
    ids: new Set([...content.matchAll(/ id="([^"]+)"/g)].map(([, id]) => decoded(id))),
    links: [
      ...new Set([...content.matchAll(/<a (?:[^>]* )?href="([^"]+)"/g)].map(([, link]) => decoded(link))),
    ],
  };
}

function brokenLink(from, link) {
  const [, file] = link.split(`${repository}/blob/HEAD/`);
  if (file !== undefined)
    return existsSync(new URL(`../${file}`, import.meta.url)) ? [] : [`${from}: no file ${file}`];
  const url = new URL(link, `http://site${from}`);
  if (url.host !== 'site') return [];
  const target = decodeURI(url.pathname);
  const page = pages.get(withoutExtension(target));
  if (page === undefined) return files.includes(path.join(site, target)) ? [] : [`${from}: no page ${link}`];
  const anchor = decodeURIComponent(url.hash.slice(1));
  return anchor === '' || page.ids.has(anchor) ? [] : [`${from}: no heading ${link}`];
}

function failedSearches() {
  const mainExports = readSearchEntries()
    .filter(({ isMain }) => isMain)
    .map(({ title, url }) => [title, `/api/${url}`]);
  const usualNames = algorithms.flatMap(([, page, names]) => names.map((name) => [name, page]));
  return [...Object.entries(searches), ...usualNames, ...mainExports].flatMap(([query, page]) => {
    const hits = firstHits(query);
    if (hits.some((hit) => hit.split('#')[0] === page)) return [];
    return [`the search for "${query}" must find ${page}, but its first hits are ${hits.join(', ')}`];
  });
}

function failedFirstHits() {
  return Object.entries(firstSections).flatMap(([section, queries]) =>
    queries
      .filter((query) => firstHits(query)[0] !== section)
      .map(
        (query) =>
          `the search for "${query}" must find ${section} first, but finds ${firstHits(query).join(', ')}`,
      ),
  );
}

function unlistedAlgorithms() {
  const rows = read('api/index.html').match(/<tr>.*?<\/tr>/gs) ?? [];
  return algorithms.flatMap(([exported, , [name]]) => {
    if (rows.some((row) => row.includes(name) && row.includes(`>${exported}</a>`))) return [];
    return [`api-index.md must have a row with "${name}" and a link to ${exported}`];
  });
}

function missingNotices() {
  const file = path.join(site, noticesFile);
  if (!existsSync(file)) return [`the site has no ${noticesFile}`];
  const sections = readFileSync(file, 'utf8').split(/^## /m);
  const hasNotice = (name) => sections.some((text) => text.startsWith(`${name} `) && /copyright/i.test(text));
  const hasLink = (page) => read(page).includes(`/${noticesFile}"`);
  const unnamed = libraries.filter((name) => !hasNotice(name));
  const unlinked = ['index.html', 'playground.html', 'api/index.html'].filter((page) => !hasLink(page));
  return [
    ...unnamed.map((name) => `${noticesFile} must have the license of ${name}`),
    ...unlinked.map((page) => `${page} must have a link to ${noticesFile}`),
  ];
}

function missingLicense() {
  const hasLink = (page) => read(page).includes('/license.txt">MIT License</a>');
  const examples = ['index.html', 'playground.html', 'guide/getting-started.html', 'api/index.html'];
  const unlinked = examples.filter((page) => !hasLink(page));
  const isServed =
    existsSync(path.join(site, 'license.txt')) && read('license.txt').startsWith('MIT License');
  return [
    ...(isServed ? [] : ["license.txt must have Synod's MIT License"]),
    ...unlinked.map((page) => `${page} must name the MIT License, with a link to license.txt`),
  ];
}

function missingFont() {
  const styles = read('api/assets/custom.css');
  const fonts = [...styles.matchAll(/url\("([^"]+\.woff2)"\)/g)].map(([, name]) => `api/assets/${name}`);
  const isServed = fonts.length > 0 && fonts.every((font) => existsSync(path.join(site, font)));
  const isUsed =
    /--vp-font-family-base: 'Inter'/.test(styles) && styles.includes('var(--vp-font-family-base)');
  return isServed && isUsed ? [] : ["the API reference must serve and use the guides' font, Inter"];
}

function missingHeaderLinks() {
  const textsOf = (page, header) =>
    header
      .exec(read(page))[0]
      .match(/(?<=>)\w[^<]*/g)
      .join(', ');
  const inGuides = textsOf('index.html', /<a class="[^"]*VPNavBarMenuLink.*?<\/nav>/s);
  const inReference = textsOf('api/index.html', /<div id="tsd-toolbar-links">.*?<\/div>/s);
  return inReference === inGuides ? [] : [`the API's header must have ${inGuides}, but has ${inReference}`];
}

/** Finds signatures in which a property `type` with a literal value follows another property. */
function lateDiscriminants() {
  const isLate = (file) => /;\s*type: "/.test(decoded(readFileSync(file, 'utf8').replace(/<[^>]*>/g, '')));
  const aliases = files.filter((file) => /^\/api\/.*\/types\//.test(urlOf(file)));
  return aliases.filter(isLate).map((file) => `${urlOf(file)}: each variant must begin with "type"`);
}

function read(file) {
  return readFileSync(path.join(site, file), 'utf8');
}

function decoded(attribute) {
  return attribute
    .replaceAll('&amp;', '&')
    .replaceAll('&quot;', '"')
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>');
}
