/** The buttons of files: upload, download, delete and restore. */
import { useRef, useState } from 'preact/hooks';
import type { PastFile } from '../api/application.ts';
import { useAction } from '../page/live-answer.ts';
import { call, post, problemOf, saveAnswer } from '../page/member-calls.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Problem } from '../parts/blocks.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { listText } from '../text/quantities.ts';

const EXISTS = 409;

interface EntryProps {
  readonly file: PastFile;
  readonly isFolder: boolean;
}

export function DownloadButton({ file }: EntryProps) {
  const download = async () => saveAnswer(`transfer?${(await call('downloadTicket', file)).ticket}`);
  return <ActionButton label="Download" work={download} />;
}

export function RemoveButton({ file, isFolder }: EntryProps) {
  const effect = `It goes to the trash${isFolder ? ' with all its content' : ''}, for as long as the bucket keeps its trash.`;
  return (
    <ActionButton
      label="Delete"
      isDangerous
      asks={{ question: `Delete ${file.key}?`, effect }}
      work={() => call(isFolder ? 'removeFolder' : 'removeFile', file)}
    />
  );
}

export function RestoreButton({ file, isFolder }: EntryProps) {
  return (
    <ActionButton
      label="Restore"
      asks={{
        question: `Restore ${file.key || `all of ${file.bucket}`}?`,
        effect: 'It comes back as it was then. What is in its place now goes to the trash.',
      }}
      work={() => call(isFolder ? 'restoreFolder' : 'restoreFile', file)}
    />
  );
}

export function UploadButton({ bucket, prefix }: { readonly bucket: string; readonly prefix: string }) {
  const input = useRef<HTMLInputElement>(null);
  const { isBusy, problem, run } = useAction();
  const [progress, setProgress] = useState('');
  /** The files that are not stored yet: their names are taken, or an upload has failed. */
  const [left, setLeft] = useState<{ files: readonly File[]; ifExists: 'refuse' | 'replace' }>();
  const upload = (files: readonly File[], ifExists: 'refuse' | 'replace') =>
    run(async () => {
      const taken: File[] = [];
      setLeft(undefined);
      for (const [at, file] of files.entries()) {
        setProgress(`Uploading ${at + 1} of ${files.length} …`);
        try {
          const { ticket } = await call('uploadTicket', { bucket, key: prefix + file.name, ifExists });
          await post(`transfer?${ticket}`, file, null);
        } catch (error) {
          if (problemOf(error).status !== EXISTS) {
            setLeft({ files: [...taken, ...files.slice(at)], ifExists });
            throw error;
          }
          taken.push(file);
        }
      }
      if (taken.length > 0) setLeft({ files: taken, ifExists: 'replace' });
    });
  const take = (): void => {
    void upload([...input.current!.files!], 'refuse');
    input.current!.value = '';
  };
  return (
    <>
      <input ref={input} type="file" multiple hidden onChange={take} />
      <button type="button" class="primary" disabled={isBusy} onClick={() => input.current!.click()}>
        {isBusy ? progress : 'Upload'}
      </button>
      {left && !isBusy && (
        <Dialog
          title={`${problem ? 'Not uploaded:' : 'Replace'} ${listText(left.files.map(({ name }) => name))}${problem ? '' : '?'}`}
          onSubmit={() => upload(left.files, left.ifExists)}
          onClose={() => setLeft(undefined)}
          confirm={
            <button type="submit" class="primary">
              {problem ? 'Try again' : 'Replace'}
            </button>
          }
        >
          {problem ? <Problem problem={problem} /> : <p>What has the same name now goes to the trash.</p>}
        </Dialog>
      )}
    </>
  );
}
