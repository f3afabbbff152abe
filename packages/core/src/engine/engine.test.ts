import { expect, it, vi } from 'vitest';
import { wrapEngine } from './engine.js';

const identity = { kind: 'raft', id: 'n1' } as const;
const required = () => ({
  step: vi.fn(),
  takeEffects: vi.fn(),
  status: vi.fn(),
  fingerprint: vi.fn(),
});

it('forwards every method with its arguments through nested wrappers', () => {
  const methods = { checkpoint: vi.fn(), logBytes: vi.fn(), ...required() };
  const engine = { ...identity, ...methods };
  const wrapped = wrapEngine(wrapEngine(engine, {}), {});
  for (const [name, method] of Object.entries(methods)) {
    method.mockReturnValue(name);
    expect(Reflect.get(wrapped, name)('argument')).toBe(name);
    expect(method.mock.calls).toEqual([['argument']]);
    expect(method.mock.contexts[0]).toBe(engine);
  }
});

it('uses overrides directly, and adds no optional method that the engine lacks', () => {
  const overrides = { step: vi.fn(), takeEffects: vi.fn() };
  const wrapped = wrapEngine({ ...identity, ...required() }, overrides);
  expect(wrapped).toMatchObject({ ...identity, ...overrides });
  expect(wrapped).not.toHaveProperty('checkpoint');
});
