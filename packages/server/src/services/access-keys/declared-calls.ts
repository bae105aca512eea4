/** The calls behind `synod access-key`. */
import { ownService } from '@synod/client/own-calls.ts';
import type { accessKeyActions } from './access-key-calls.ts';

export const ACCESS_KEY_CALLS = ownService<ReturnType<typeof accessKeyActions>>({
  name: 'access-keys',
  actions: {
    add: { access: 'root', needs: { user: 'text' }, audit: ['user'] },
    list: { access: 'root', audit: 'none' },
    delete: { access: 'root', needs: { id: 'text' }, audit: ['id'] },
  },
});
