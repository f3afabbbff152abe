/** Runs "Operate the StatefulSet" of the deployment guide against a real control plane. Part of `npm test -- --all --long`. */
import { cleanUp, requireKubernetes, waitFor } from '@synod/testing/internal/processes';
import { issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, expect, test } from 'vitest';
import { kubernetes } from './deployment-files.js';
import { requireSite, Site, stepsOf } from './deployment-site.js';
import { KubernetesSite } from './kubernetes-site.js';

afterEach(cleanUp);

test('rollouts, a lost volume, scaling and cert-manager fail no write', {
  timeout: 900_000,
}, async (context) => {
  requireSite(context);
  requireKubernetes(context);
  const site = await Site.create({ ...kubernetes(false), preStopMs: 2000 });
  const cluster = new KubernetesSite(site);
  const scriptOf = async (heading: string) => (await stepsOf('deployment', heading)).join('');
  const rollOut = async (image: string) =>
    site.startScript(`sed -i 's/image: .*/image: ${image}/' kubernetes.yaml\n${await scriptOf('Roll out')}`);
  const expectVoters = async (ids: string) => {
    await expect.poll(() => cluster.ready.size).toBe(ids.split(' ').length);
    expect(
      (await site.operate('synod member list'))
        .match(/^n\d(?= +(voter|leader))/gm)
        ?.sort()
        .join(' '),
    ).toBe(ids);
  };
  const refusedTwice = /(synod-1: .*disruption budget[\s\S]*){2}/;

  await cluster.run(async () => {
    await site.operate(`sh apply-secret.sh\n${await scriptOf('Roll out')}`);
    await expect.poll(() => site.operate('synod member list')).toContain('leader');
    const writers = [site.write()];

    // Kubernetes' own rolling update would begin with synod-2.
    cluster.broken.add('synod-0');
    await site.operate('kubectl wait --for=condition=Ready=false pod/synod-0');
    const waiting = await rollOut('second');
    await waiting.printed(refusedTwice);
    expect(cluster.deleted).toEqual(['synod-0']);
    cluster.broken.clear();
    await waiting.result();
    expect(cluster.deleted.splice(0).sort()).toEqual(['synod-0', 'synod-1', 'synod-2']);

    cluster.broken.add('faulty');
    const stuck = await rollOut('faulty');
    await stuck.printed(refusedTwice);
    await (await rollOut('second')).result();
    await stuck.result();
    expect(new Set(cluster.deleted)).toEqual(new Set(['synod-0']));

    await site.operate('kubectl delete persistentvolumeclaim/data-synod-2 pod/synod-2');
    await expect.poll(() => cluster.nodes.get('synod-2')?.process.output).toContain('INCARNATION_LOST');
    const [join = '', replace = ''] = (await scriptOf('Replace a lost volume')).split(
      /(?=synod member replace)/,
    );
    await site.operate(join);
    // The learner serves, but n1 and n2 are still both needed.
    await expect
      .poll(() => site.operate('curl -fk https://synod-2.synod-peers:8701/v1/health'))
      .toContain('n4');
    await expect(site.operate('kubectl wait --for=condition=Ready pod/synod-2 --timeout 5s')).rejects.toThrow(
      'timed out',
    );
    await site.operate(replace);
    await expectVoters('n1 n2 n4');

    await site.operate(await scriptOf('Scale from 3 to 5'));
    await expectVoters('n1 n2 n4 n5 n6');
    await site.operate(await scriptOf('Scale from 5 to 3'));
    await expectVoters('n1 n2 n4');

    for (const kind of ['Issuer', 'Certificate']) await defineResource(site, kind);
    await Promise.all([site.operate(await scriptOf('Renew certificates')), issue(cluster)]);
    const renewed = await issue(cluster);
    for (const slot of [0, 1, 2]) {
      const presented = `openssl s_client -connect ${site.deployment.host(slot)}:8701 < /dev/null`;
      await expect.poll(() => site.operate(presented), { interval: 1000 }).toContain(renewed);
    }
    await site.expectNoFailedWrite(writers);
  });
});

/** Lets the API server accept objects of cert-manager. */
async function defineResource(site: Site, kind: string): Promise<void> {
  const group = 'cert-manager.io';
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const definition = JSON.stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await site.operate(
    `echo '${definition}' | kubectl apply -f - && until kubectl get ${plural}; do sleep 1; done`,
  );
}

/** Plays cert-manager, and returns the new certificate. */
async function issue(cluster: KubernetesSite): Promise<string> {
  const { dnsNames, secretName } = await waitFor(
    'the Certificate',
    async () =>
      (await cluster.request('GET', 'certificates/synod', undefined, 'apis/cert-manager.io/v1')).spec,
  );
  const { data } = await cluster.request('GET', 'secrets/synod-ca');
  const authority = {
    name: 'synod authority',
    cert: atob(data?.['tls.crt'] ?? ''),
    key: atob(data?.['tls.key'] ?? ''),
  };
  const { cert, key } = issueCertificate(authority, { dnsNames, days: 90 });
  const secret = { metadata: { name: secretName }, stringData: { 'tls.crt': cert, 'tls.key': key } };
  await cluster.request('POST', 'secrets', secret);
  await cluster.request('PUT', `secrets/${secretName}`, secret);
  return cert;
}
