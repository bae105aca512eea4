/** A job as answers show it. */
import type { AnsweredJob, AnsweredStory, JobState } from '@synod/client/queue-messages.ts';
import type { MessageStory } from '@synod/coordination/queues/queue-commands.ts';
import type { FoundJob } from '../broker/job-search.ts';
import { stateInPart } from '../broker/part-reads.ts';
import { decodeContent, messageIdOf } from '../model/message-content.ts';

export function jobOutput(found: FoundJob): AnsweredJob {
  if (found.end !== undefined) {
    const { receives, result } = found.end;
    const { id, sentMs } = found.story;
    return {
      ...storyOutput(found.story),
      Id: id,
      State: stateOf(found),
      Attempts: receives,
      SentMs: sentMs,
      Result: result || undefined,
    };
  }
  const { content, message, story } = found;
  const { sentMs, body } = decodeContent(content);
  return {
    ...storyOutput(story),
    Id: story?.id || messageIdOf(content),
    State: stateOf(found),
    Attempts: message.receives,
    SentMs: sentMs,
    Body: body.toString(),
  };
}

export function storyOutput(story: MessageStory | undefined): AnsweredStory {
  return {
    Id: story?.id || undefined,
    Progress: story?.progress || undefined,
    Failures:
      story?.failures.map(({ attempt, wallMs, error }) => ({
        Attempt: attempt,
        AtMs: wallMs,
        Error: error,
      })) ?? [],
    Rules: story?.rules && {
      Attempts: story.rules.attempts || undefined,
      TimeoutSeconds: story.rules.timeoutMs / 1000 || undefined,
      BackoffSeconds:
        story.rules.backoffsMs.length > 0 ? story.rules.backoffsMs.map((ms) => ms / 1000) : undefined,
    },
  };
}

export function stateOf(found: FoundJob): JobState {
  if (found.end !== undefined) {
    const { outcome } = found.end;
    // Between two groups, only the one that it has left knows the job.
    if (outcome === 'moved') return 'waiting';
    return found.source === 0 ? outcome : 'failed';
  }
  return found.message.source === 0 ? stateInPart(found.message) : 'failed';
}
