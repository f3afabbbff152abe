// Preloaded into `synod demo`: its clock advances by two minutes whenever it has begun to wait for its processes.
const now = performance.now.bind(performance);
const write = process.stdout.write.bind(process.stdout);
let skippedMs = 0;

performance.now = () => now() + skippedMs;
process.stdout.write = (text, ...rest) => {
  if (String(text).startsWith('starting')) setImmediate(skip);
  return write(text, ...rest);
};

function skip() {
  skippedMs += 120_000;
}
