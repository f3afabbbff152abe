/** Components that show a view as the guide does. A test bundles them for a browser. Each takes the room as a property. */
import { createElement, StrictMode, useSyncExternalStore } from 'react';
import { createRoot } from 'react-dom/client';
import { type Component, mount, unmount } from 'svelte';
import { fromStore, type Readable, writable } from 'svelte/store';
import { createApp, h, ref, shallowRef, watchEffect } from 'vue';
import type { Api, Client, ViewSnapshot } from '../../src/client.js';

export type RoomClient = Client<Api<unknown, { room: [string, number | undefined] }>>;

/** A component in a document. */
export interface Mounted {
  show(id: string): void;
  remove(): void;
}

function ReactRoom({ client, id }: { client: RoomClient; id: string }) {
  const { subscribe, get } = client.view('room', id);
  const { status, value } = useSyncExternalStore(subscribe, get);
  return `${status} ${value ?? ''}`;
}

export function withReact(target: never, client: RoomClient): Mounted {
  const root = createRoot(target);
  const show = (id: string) =>
    root.render(createElement(StrictMode, null, createElement(ReactRoom, { client, id })));
  show('a');
  return { show, remove: () => root.unmount() };
}

export function withVue(target: never, client: RoomClient): Mounted {
  const id = ref('a');
  const app = createApp({
    setup() {
      const room = shallowRef(client.view('room', id.value).get());
      watchEffect((onCleanup) => {
        onCleanup(client.view('room', id.value).subscribe((next) => (room.value = next)));
      });
      return () => h('p', `${room.value.status} ${room.value.value ?? ''}`);
    },
  });
  app.mount(target);
  return { show: (next) => (id.value = next), remove: () => app.unmount() };
}

export function withSvelte(target: never, client: RoomClient, Room: Component<object>): Mounted {
  client.view('room', 'a') satisfies Readable<ViewSnapshot<number | undefined>>;
  const id = fromStore(writable('a'));
  const props = {
    client,
    get id() {
      return id.current;
    },
  };
  const component = mount(Room, { target, props });
  return { show: (next) => (id.current = next), remove: () => void unmount(component) };
}
