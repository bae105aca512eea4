/** Drives a player from the browser's frames. Messages are drawn at every frame, the rest of a page less often. */
import { useLayoutEffect, useReducer, useState } from 'preact/hooks';
import type { Player } from '../engine/player.ts';

const PAGE_REFRESH_MS = 100;

const frameListeners = new Set<() => void>();

/** Renders the calling page again while the player moves. A player at rest requests no frames. */
export function usePlayer(create: () => Player): Player {
  const [player] = useState(create);
  const refresh = useRefresh();
  useLayoutEffect(() => {
    let request: number | undefined;
    let previousMs: number | undefined;
    let refreshedMs = 0;
    const frame = (nowMs: number): void => {
      const wasSeeking = player.goalMs !== undefined;
      player.frame(nowMs - (previousMs ?? nowMs));
      previousMs = player.isMoving ? nowMs : undefined;
      request = player.isMoving ? requestAnimationFrame(frame) : undefined;
      if (wasSeeking || !player.isMoving || nowMs - refreshedMs >= PAGE_REFRESH_MS) {
        refreshedMs = nowMs;
        refresh();
      } else for (const listener of frameListeners) listener();
    };
    player.changed = () => {
      request ??= requestAnimationFrame(frame);
      refresh();
    };
    player.changed();
    return () => {
      if (request !== undefined) cancelAnimationFrame(request);
    };
  }, [player, refresh]);
  return player;
}

/** Renders the calling component again at every frame. */
export function useEveryFrame(): void {
  const refresh = useRefresh();
  useLayoutEffect(() => {
    frameListeners.add(refresh);
    return () => {
      frameListeners.delete(refresh);
    };
  }, [refresh]);
}

function useRefresh(): () => void {
  return useReducer<number, void>((count) => count + 1, 0)[1];
}
