/** The file store's state behind the service of its group, with promises and with the store's own refusals. */

import type { CoordinationService, ServiceErrorCode } from '../service/service-api.ts';
import type { ClusterTime } from '../state/cluster-time.ts';
import { FINISH_UPGRADE } from '../versions/versions-module.ts';
import type {
  ChangeInput,
  ChangeOutput,
  FileStatePort,
  QuestionInput,
  QuestionOutput,
  StoreChanges,
  StoreQuestions,
} from './model/blob-upkeep.ts';
import { FileRefusal, type FileRefusalCode } from './model/file-refusal.ts';
import { filesCommand, filesModule } from './state/files-module.ts';
import type { FilesState } from './state/files-state.ts';

/** After any other failure the change may still take effect. */
const WITHOUT_EFFECT: Readonly<Record<string, FileRefusalCode>> = {
  noLeader: 'unavailable',
  tooManyRequests: 'unavailable',
  learner: 'unavailable',
  requestTooLarge: 'tooLarge',
  noSpace: 'noSpace',
  clusterVersionTooLow: 'badRequest',
} satisfies Partial<Record<ServiceErrorCode | 'clusterVersionTooLow', FileRefusalCode>>;
const TOO_NEW = `this waits for an upgrade: ${FINISH_UPGRADE}`;

export class FileService implements FileStatePort {
  private readonly service: CoordinationService;
  private readonly time: ClusterTime;

  constructor(service: CoordinationService, time: ClusterTime) {
    this.service = service;
    this.time = time;
  }

  ask<Kind extends keyof StoreQuestions>(
    kind: Kind,
    question: QuestionInput<Kind>,
  ): Promise<QuestionOutput<Kind>> {
    return this.read(true, (state) => state.answer(kind, question, this.timeFor(kind)));
  }

  peek<Kind extends keyof StoreQuestions>(
    kind: Kind,
    question: QuestionInput<Kind>,
  ): Promise<QuestionOutput<Kind>> {
    return this.read(false, (state) => state.answer(kind, question, this.timeFor(kind)));
  }

  change<Kind extends keyof StoreChanges>(
    kind: Kind,
    change: ChangeInput<Kind>,
  ): Promise<ChangeOutput<Kind>> {
    return new Promise((resolve, reject) =>
      this.service.submitTo(filesModule, filesCommand(kind, change, this.timeFor(kind)), {
        complete(result) {
          if (result.kind === 'filesChanged') resolve(result.output as ChangeOutput<Kind>);
          else if (result.kind === 'filesRefused') reject(result.refusal);
          else {
            const { code } = result.kind === 'failure' ? result.reason : result;
            const shortage = result.kind === 'failure' ? undefined : result.detail;
            const explanation = code === 'clusterVersionTooLow' ? TOO_NEW : shortage;
            reject(new FileRefusal(WITHOUT_EFFECT[code] ?? 'outcomeUnknown', '', explanation));
          }
        },
      }),
    );
  }

  private timeFor(kind: keyof StoreQuestions | keyof StoreChanges): number {
    return kind === 'sweep' || kind === 'isSweepDue' ? this.time.passedMs() : this.time.nowMs();
  }

  private read<Answer>(isLinearizable: boolean, answer: (state: FilesState) => Answer): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const settle = (state: FilesState): undefined => {
        try {
          resolve(answer(state));
        } catch (error) {
          reject(error);
        }
      };
      this.service.ask(filesModule, isLinearizable, settle, {
        complete(failure) {
          if (failure !== undefined) reject(new FileRefusal('unavailable'));
        },
      });
    });
  }
}
