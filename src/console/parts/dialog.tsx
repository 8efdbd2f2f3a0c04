/** Dialogs and confirmations live outside the views, so that new data never changes what an open dialog is about. */
import { type ComponentChildren as Children, Fragment, type VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import { useSession } from '../state/session.ts';
import { Name } from './text.tsx';

let overlays: { setDialog(dialog: VNode | null): void; setToast(shown: { text: string }): void };
let openings = 0;

/** The browser reports a close only in its next frame, so the former dialog may still be there. The key replaces it. */
export function openDialog(dialog: VNode): void {
  overlays.setDialog(<Fragment key={++openings}>{dialog}</Fragment>);
}

/** The browser then returns the focus to where it was. */
export function closeDialog(): void {
  document.querySelector('dialog')?.close();
}

/** Tells the user for a few seconds how something has ended. */
export function toast(text: string): void {
  overlays.setToast({ text });
}

export function Overlays(): VNode {
  const [dialog, setDialog] = useState<VNode | null>(null);
  // Each toast is a new object, so that one with the same text starts the timer again.
  const [shown, setToast] = useState<{ text: string } | null>(null);
  overlays = { setDialog, setToast };
  useEffect(() => {
    const timer = setTimeout(() => setToast(null), 5000);
    return () => clearTimeout(timer);
  }, [shown]);
  return (
    <>
      {dialog}
      <div role="status">
        {shown && (
          <p class="toast">
            <Name of={shown.text} />
          </p>
        )}
      </div>
    </>
  );
}

export function Dialog({ title, children }: { title: string; children: Children }): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    element.current!.showModal();
    addEventListener('hashchange', closeDialog);
    return () => removeEventListener('hashchange', closeDialog);
  }, []);
  return (
    <dialog
      ref={element}
      aria-labelledby="dialog-title"
      onClose={({ currentTarget }) => currentTarget.isConnected && overlays.setDialog(null)}
    >
      <h2 id="dialog-title">
        <Name of={title} />
      </h2>
      {children}
    </dialog>
  );
}

/** A button that opens the dialog of a change. */
export function Opens(props: { dialog: VNode; look?: 'primary' | 'danger'; children: Children }): VNode {
  const { isReadOnly } = useSession();
  return (
    <button
      disabled={isReadOnly}
      title={isReadOnly ? 'This console is read-only' : undefined}
      type="button"
      class={props.look}
      onClick={() => openDialog(props.dialog)}
    >
      {props.children}
    </button>
  );
}
