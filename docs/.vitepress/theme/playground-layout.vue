<!-- Shows the playground in place of the page's text. The anchors of that text's headings open the playground's parts. -->
<script setup>
// biome-ignore-all lint/correctness/useHookAtTopLevel: this is a component of Vue, not of React.
import { useData } from 'vitepress';
import { onMounted, onUnmounted, shallowRef, watch } from 'vue';

const { isDark } = useData();
const host = shallowRef();
let playground;

onMounted(async () => {
  host.value.addEventListener('keydown', keepSlashInField);
  const { embedPlayground } = await import('@synod/dashboard/playground');
  if (host.value) playground = embedPlayground(host.value, isDark.value);
});
onUnmounted(() => playground?.remove());
watch(isDark, () => playground?.setDark(isDark.value));

/** The site opens its search on "/" outside of text fields, but cannot see the fields inside the playground's shadow root. */
function keepSlashInField(event) {
  if (event.key === '/' && event.composedPath()[0].matches(':read-write')) event.stopPropagation();
}
</script>

<template>
  <main class="playground">
    <h1 class="visually-hidden">Playground</h1>
    <div ref="host">The playground is loading. It needs JavaScript.</div>
    <Content hidden />
  </main>
</template>

<style scoped>
.playground {
  /* Height of the bar that the site shows on phones. */
  --sticky-top: 48px;
  max-width: 1440px;
  margin: 12px auto 24px;
  padding: 0 min(24px, 1.5vw);
}
</style>
