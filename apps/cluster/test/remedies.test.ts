/**
 * Executes printed remedies and the guide on rotation, with the certificates and tokens of the files in `deploy`. Part
 * of `npm test -- --all --long`.
 */
import * as fs from 'node:fs/promises';
import type { ExplainDocument } from '@synod/telemetry';
import { cleanUp, eventually, waitFor } from '@synod/testing/internal/processes';
import { issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, expect, test } from 'vitest';
import { compose, type Deployment, kubernetes, type NodeSetting, systemd } from './deployment-files.js';
import { founders, type Running, requireSite, Site, stepsOf } from './deployment-site.js';
import { printed } from './printed-commands.js';
import { repository } from './virtual-network.js';

const long = { timeout: 600_000 };

afterEach(cleanUp);

test.for([
  { name: 'the program', isApplication: false },
  { name: 'an application', isApplication: true },
])(
  '$name warns of expiry, and gets new certificates, authority and tokens',
  long,
  async ({ isApplication }, context) => {
    requireSite(context);
    const site = await Site.create({ ...kubernetes(isApplication), preStopMs: 1000 });
    await ageCertificate(site, 5);
    const nodes = await start(site);
    await expect.poll(() => nodes[0]?.process.output).toContain('expires within 5 days');
    if (!isApplication) await site.monitor();
    const writers = [site.write()];
    const [renew = ''] = await stepsOf('security', 'Renew the certificates');
    const advice = await remedyFor(site, /expires within/);
    await reload(site, nodes, isApplication ? renew : advice.replace('DIR', 'secrets'));
    await expect
      .poll(() =>
        site.operate('synod explain --json').then((text) => JSON.stringify(JSON.parse(text).findings)),
      )
      .not.toContain('expires within');
    await site.operate('cp -R secrets old');

    // Only new connections show whether the files fit together.
    const restart = async (at: number) => {
      await site.restart(nodes, at);
      if (!isApplication) await site.expectScraped();
    };
    for (const [at, step] of (await stepsOf('security', 'Change the certificate authority')).entries()) {
      await reload(site, nodes, step);
      await restart(at);
    }
    for (const step of await stepsOf('security', 'Change the tokens')) {
      await site.operate(step);
      for (const at of nodes.keys()) await restart(at);
    }
    await site.expectNoFailedWrite(writers);
    await expect(site.operate('synod member list --token-file old/clients.token')).rejects.toThrow(
      'not valid',
    );
    if (!isApplication)
      await expect(site.operate('synod member list --cacert old/ca.pem')).rejects.toThrow('certificate');
  },
);

test(
  'the remedies for a full and for a frozen store, and the commands of the alerts, work through the gateway',
  long,
  async (context) => {
    requireSite(context);
    const site = await Site.create(withVariables(compose(false), { SYNOD_QUOTA_BYTES: '3500000' }));
    await start(site);
    const fill = 'for key in 1 2 3 4; do head -c 1000000 /dev/zero | synod put sessions/$key -; done';
    await expect(site.operate(fill)).rejects.toThrow('delete keys; writes then resume by themselves');
    expect(await site.operate('synod alarm list')).toMatch(/^NOSPACE of n\d: active/);
    const remedy = await remedyFor(site, /NOSPACE/);
    const [free = ''] = await stepsOf('etcd-api', 'Alarms');
    expect(await site.operate(free)).toContain('sessions/3\ndeleted 3 keys');
    await eventually(() => site.operate('synod put color green'));
    await site.operate(remedy);

    await site.operate('synod export --freeze frozen.db');
    await site.operate(printed('export', await remedyFor(site, /frozen/i)));
    await site.operate('synod put color blue');

    const alerts = await fs.readFile(`${repository}/packages/telemetry/generated/alerts.yml`, 'utf8');
    const commands = new Set(alerts.match(/(?<=`)(synod|etcdctl) [^`]+/g));
    await site.operate('synod transfer-leadership n1');
    expect(commands).toContain('synod compact');
    const counts = { succeeded: 0, failed: 0, lost: 0, missed: 0 };
    const schedule = {
      expression: '@daily',
      timeZone: 'UTC',
      doneThrough: 0,
      queued: [],
      running: [],
      recent: [],
      counts,
    };
    for (const command of commands) {
      if (command.startsWith('synod jobs '))
        await site.operate(`synod put synod/schedules/NAME '${JSON.stringify(schedule)}'`);
      await site.operate(
        command === 'synod resync' ? `${command} --endpoint https://db3:8701` : command.replace('NODE', 'n2'),
      );
    }
  },
);

test(
  'the remedies for an expired certificate and for a lost majority work with the command line of the Pods',
  long,
  async (context) => {
    requireSite(context);
    const site = await Site.create({ ...kubernetes(false), preStopMs: 0 });
    const [first, ...others] = await start(site);
    await site.operate('synod put color green');
    await site.stop(first);
    await ageCertificate(site, 0);
    const expired = await site.start({ id: 'n1', slot: 0, cluster: 'orders' });
    await site.publish([expired]);
    await site.operate((await remedyFor(site, /expired/)).replace('DIR', 'secrets'));
    await site.admit([expired]);

    for (const node of [...others, expired]) await site.stop(node);
    await site.operate('rm -r volume-1 volume-2 && synod recover-quorum --data volume-0/data --yes');
    await site.admit([await site.start(expired.setting)]);
    const added = await site.start({ id: 'n4', slot: 1, cluster: 'orders' });
    await site.publish([added]);
    await eventually(() => site.operate('synod member add n4'));
    await site.admit([added]);
    expect(await site.operate('synod get color')).toBe('green');
  },
);

test.for([compose, kubernetes].map((read) => ({ name: read.name, read })))(
  'the remedy for a diverged node works with $name',
  long,
  async ({ read }, context) => {
    requireSite(context);
    const site = await startDiverged(read(false));
    await site.operate(printed('resync', await adviceOn(site, /data of n3 differs/)));
    const get = `synod get lost --stale --endpoint https://${site.deployment.host(2)}:8701`;
    expect(await eventually(() => site.operate(get))).toBe('value');
  },
);

test('the remedy for the alarm CORRUPT works through the gateway', long, async (context) => {
  requireSite(context);
  const site = await startDiverged(withVariables(compose(false), { SYNOD_CORRUPT_ALARM: 'true' }));
  const advice = await adviceOn(site, /On all nodes, the alarm CORRUPT/);
  expect(await site.operate(printed('alarm list', advice))).toBe('CORRUPT of n3: active\n');
  for (const command of [printed('member remove', advice), printed('alarm disarm', advice)])
    await eventually(() =>
      site.operate(`SYNOD_ENDPOINT=https://db1:8701 ${command.replace('MEMBER', 'n3')}`),
    );
  expect(await eventually(() => site.operate('synod get lost'))).toBe('value');
});

test('the remedies for a removed node and for a lost disk work under systemd', long, async (context) => {
  requireSite(context);
  const site = await Site.create(systemd(false));
  const [, , third = expect.fail()] = await start(site);
  await site.operate('synod put color green && synod member remove n3');
  const outdated = `curl -sS --cacert $SYNOD_CACERT --oauth2-bearer $(cat secrets/current.token) -X DELETE $SYNOD_ENDPOINT/v1/members/n2?ifIndex=1`;
  const conflict = await eventually(async () =>
    printed('member list', (await site.operate(outdated)).replaceAll('\\', '')),
  );
  expect(await site.operate(conflict)).not.toContain('n3');
  const add = await eventually(() => printed('member add', third.process.output.replaceAll('\\', '')));
  await site.operate(add.replace('URL', 'wss://db3.example.org:8751'));
  await site.admit([third]);

  await site.stop(third);
  await site.operate('rm -r volume-2/data');
  const wiped = await site.start(third.setting);
  await site.publish([wiped]);
  const { stderr } = await wiped.process.ended;
  const advice = await adviceOn(site, /empty or different data directory/);
  await site.operate('sh create-secrets.sh db3.example.org n3-r1 && cp secrets/n3-r1/* secrets/n3');
  const command = printed('node', stderr).replace('URL', 'https://gateway:8700');
  const process = wiped.machine.start({ command: ['sh', '-c', `exec ${command}`], cwd: '/etc/synod' });
  await expect.poll(() => site.operate('synod member list')).toContain('n3-r1');
  await site.operate(printed('member replace', advice).replace('NEW', 'n3-r1'));
  await site.admit([{ ...wiped, process }]);
  expect(await site.operate('synod get color --endpoint https://db3.example.org:8701')).toBe('green');
});

test(
  'the remedies for an old copy and for a damaged log work on the volumes of the Pods',
  long,
  async (context) => {
    requireSite(context);
    const site = await Site.create(kubernetes(false));
    const [first, second, third = expect.fail()] = await start(site);
    const refusalOf = async (setting: NodeSetting) => {
      const node = await site.start(setting);
      await site.publish([node]);
      return (await node.process.ended).stderr;
    };
    await site.stop(third, first);
    await site.operate('cp -a volume-2/data old');
    const again = await site.start(third.setting);
    await site.admit([again]);
    // A single disk shows that a write is committed only with a later one.
    await site.operate('synod put color green && synod put next 1 && synod put last DAMAGE-THIS');
    await site.stop(again, first);
    await site.operate('rm -r volume-2/data && mv old volume-2/data');
    const refusal = await refusalOf(third.setting);
    const help = await site.operate(printed('wal clear-mark', refusal));
    const clear = printed('wal clear-mark \\./', help).replace('./synod-data/n1', 'volume-2/data');
    expect(await site.operate(`${clear} --accept-data-loss`)).toContain('The mark was removed');
    for (const node of [first, second]) await site.stop(node);

    const data = 'volume-0/data';
    const log = 'volume-0/data/wal/00000001.log';
    await site.operate(`sed -i s/DAMAGE-THIS/damage-this/ volume-1/data/wal/00000001.log`);
    const corrupt = await site.operate('! synod wal verify volume-1/data 2>&1');
    await site.operate(`${printed('recover-quorum', corrupt).replace('DIR', 'volume-1/data')} --yes`);
    await site.operate('synod backup FILE --data volume-1/data');

    await site.operate(`rm ${data}/log-end ${log}`);
    const missing = await refusalOf(first?.setting ?? expect.fail());
    const restored = await site.operate(printed('restore', missing).replace('NEW_DIR', 'DIR'));
    const [, cluster = ''] = /restored: (\S+)/.exec(restored) ?? [];
    await site.operate('for n in 0 1 2; do rm -r volume-$n/data; cp -R DIR/n$((n + 1)) volume-$n/data; done');
    await site.admit(await site.startAll(founders.map((founder) => ({ ...founder, cluster }))));
    expect(await site.operate('synod get color')).toBe('green');
  },
);

test("the remedies for disabled and unknown faults work on the operator's machine", long, async (context) => {
  requireSite(context);
  const site = await Site.create(compose(false));
  await start(site);
  const disabled = await site.operate('! synod fault pause n1 2>&1');
  const local = 'unset SYNOD_ENDPOINT SYNOD_CACERT SYNOD_CLIENT_TOKEN_FILE; export TMPDIR=$HOME;';
  site.startScript(`${local} exec ${printed('demo', disabled)}`);
  await eventually(() => site.operate(`${local} synod fault pause n1`));
  const unknown = await site.operate(`${local} ! synod fault heal n1 2>&1`);
  expect(await site.operate(`${local} ${printed('fault list', unknown)}`)).toContain('pause-n1');
});

function withVariables(shipped: Deployment, variables: Readonly<Record<string, string>>): Deployment {
  const launch: Deployment['launch'] = (node) => {
    const given = shipped.launch(node);
    return { ...given, env: { ...given.env, ...variables } };
  };
  return { ...shipped, launch };
}

/** Starts a cluster in which n3 does not apply the write of the key `lost`. */
async function startDiverged(shipped: Deployment): Promise<Site> {
  const NODE_OPTIONS = '--import /opt/repository/apps/cluster/test/incident-hooks.mjs';
  const site = await Site.create(
    withVariables(shipped, { NODE_OPTIONS, SYNOD_FAULTS: '/var/lib/synod/fault' }),
  );
  await site.operate('mkdir volume-2 && touch volume-2/fault.patched');
  const [first = expect.fail()] = await start(site);
  await site.balanceTo(first.machine);
  await site.operate(
    `touch volume-2/fault.diverge && synod put lost value --endpoint https://${shipped.host(0)}:8701`,
  );
  await adviceOn(site, /data of n3 differs/);
  await site.operate('rm volume-2/fault.diverge');
  return site;
}

async function start(site: Site): Promise<Running[]> {
  const nodes = await site.startAll(founders);
  await site.admit(nodes);
  return nodes;
}

/** Waits for a finding, and returns the command with which its advice ends. */
async function remedyFor(site: Site, cause: RegExp): Promise<string> {
  return (await adviceOn(site, cause)).replace(/.*run: /, '');
}

/** Waits for a finding, and returns its advice. */
async function adviceOn(site: Site, cause: RegExp): Promise<string> {
  const { next } = await waitFor(`the finding ${cause}`, async () => {
    const { findings }: ExplainDocument = JSON.parse(await site.operate('synod explain --json'));
    return findings.find((finding) => cause.test(finding.cause));
  });
  return next;
}

/** Runs a script, and waits until every node has loaded its result. */
async function reload(site: Site, nodes: readonly Running[], script: string): Promise<void> {
  await site.operate(script);
  for (const { setting } of nodes) {
    const presented = `openssl s_client -connect ${site.deployment.host(setting.slot)}:8751 < /dev/null 2>&1 | openssl x509`;
    const written = await site.operate(`cat secrets/${setting.id}.pem`);
    await expect.poll(() => site.operate(presented), { interval: 1000 }).toBe(written);
  }
}

/** Gives n1 a certificate that is near its end. */
async function ageCertificate({ home, deployment }: Site, days: number): Promise<void> {
  const read = (file: string) => fs.readFile(`${home}/secrets/${file}`, 'utf8');
  const { cert, key } = issueCertificate(
    { name: 'synod authority', cert: await read('ca.pem'), key: await read('ca.key') },
    { dnsNames: ['n1', 'synod', deployment.host(0)], notBefore: new Date(0), days },
  );
  await fs.writeFile(`${home}/secrets/n1.pem`, cert);
  await fs.writeFile(`${home}/secrets/n1.key`, key);
}
