/** Keeps texts in the browser. Where the browser forbids that, they last as long as the page. */
import { useState } from 'preact/hooks';

const unsaved = new Map<string, string>();
/** A proxy may serve several clusters below different paths of one origin. Each has its own login and pins. */
const keyOf = (name: string): string => `millrace${new URL('.', location.href).pathname}${name}`;

export function stored(name: string): string | null {
  try {
    return unsaved.get(name) ?? localStorage.getItem(keyOf(name));
  } catch {
    return null;
  }
}

export function store(name: string, value: string): void {
  try {
    localStorage.setItem(keyOf(name), value);
    unsaved.delete(name);
  } catch {
    unsaved.set(name, value);
  }
}

/** Calls `listener` when another tab changes the text. */
export function whenChangedElsewhere(name: string, listener: (value: string) => void): void {
  addEventListener('storage', ({ key, oldValue, newValue }) => {
    if (key === keyOf(name) && (oldValue || newValue)) listener(newValue ?? '');
  });
}

export function useStored(name: string, initial: string): [string, (value: string) => void] {
  const [, setLast] = useState<string>();
  const change = (value: string): void => {
    store(name, value);
    setLast(value);
  };
  return [stored(name) ?? initial, change];
}
