/** A modal form. The browser keeps the focus inside it, and gives the focus back when it closes. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

interface DialogProps {
  readonly title: string;
  readonly children: ComponentChildren;
  /** The button that submits. */
  readonly confirm: ComponentChildren;
  /** A button at the other end of the row. */
  readonly aside?: ComponentChildren;
  readonly onSubmit: () => void;
  readonly onClose: () => void;
}

export function Dialog({ title, children, confirm, aside, onSubmit, onClose }: DialogProps) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    return () => dialog.close();
  }, []);
  const submit = (event: Event): void => {
    event.preventDefault();
    onSubmit();
  };
  return (
    <dialog ref={ref} aria-label={title} onCancel={onClose}>
      <form class="form" onSubmit={submit}>
        <h2>{title}</h2>
        {children}
        <footer class="tools">
          <span class="aside">{aside}</span>
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          {confirm}
        </footer>
      </form>
    </dialog>
  );
}
