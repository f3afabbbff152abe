// Preloaded into the processes of `synod demo`. The worker w1 never starts, and the store's client refuses the id of w2.
const settings = JSON.parse(process.env.SYNOD_WORKER ?? '{}');

if (settings.id === 'w1') await new Promise(() => process.on('disconnect', () => process.exit()));
if (settings.id === 'w2') process.env.SYNOD_WORKER = JSON.stringify({ ...settings, id: 2 });
