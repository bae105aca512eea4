/** A button that changes something. It can ask first, and it shows a refusal in a dialog. */
import { useState } from 'preact/hooks';
import { useAction } from '../page/live-answer.ts';
import { Problem } from './blocks.tsx';
import { Dialog } from './dialog.tsx';

interface ActionButtonProps {
  readonly label: string;
  readonly work: () => Promise<unknown>;
  readonly asks?: { readonly question: string; readonly effect: string };
  readonly isDangerous?: boolean;
}

export function ActionButton({ label, work, asks, isDangerous }: ActionButtonProps) {
  const { isBusy, problem, run } = useAction();
  // The dialog keeps what it asked about, even if a refresh gives this button another row.
  const [open, setOpen] = useState<Pick<ActionButtonProps, 'work'> & { asks: ActionButtonProps['asks'] }>();
  const [hasTried, setTried] = useState(false);
  const attempt = (asked: NonNullable<typeof open>) =>
    run(async () => {
      setTried(true);
      await asked.work().catch((error: unknown) => {
        setOpen(asked);
        throw error;
      });
      setOpen(undefined);
    });
  const press = (): void => {
    setTried(false);
    if (asks) setOpen({ work, asks });
    else void attempt({ work, asks });
  };
  return (
    <>
      <button type="button" disabled={isBusy} onClick={press}>
        {label}
      </button>
      {open && (
        <Dialog
          title={open.asks?.question ?? label}
          onSubmit={() => attempt(open)}
          onClose={() => setOpen(undefined)}
          confirm={
            <button type="submit" class={isDangerous ? 'danger' : 'primary'} disabled={isBusy}>
              {label}
            </button>
          }
        >
          {open.asks && <p>{open.asks.effect}</p>}
          {hasTried && <Problem problem={problem} />}
        </Dialog>
      )}
    </>
  );
}
