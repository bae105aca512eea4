/** Every form of a request target (RFC 9112 section 3.2), and different spellings of one path. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cleanPath, requestTarget } from '../../src/host/http/request-target.ts';

test('origin-form and absolute-form name the same page', () => {
  const page = { path: '/health', query: 'serializable=true' };
  assert.deepEqual(requestTarget('/health?serializable=true'), { ...page, host: undefined });
  assert.deepEqual(requestTarget('http://member:2379/health?serializable=true'), {
    ...page,
    host: 'member:2379',
  });
  assert.deepEqual(requestTarget('HTTPS://[::1]/health?serializable=true'), { ...page, host: '[::1]' });
  assert.deepEqual(requestTarget('http://member'), { path: '/', query: '', host: 'member' });
  assert.deepEqual(requestTarget('http://member?a'), { path: '/', query: 'a', host: 'member' });
});

test('asterisk-form and authority-form do not name a page', () => {
  for (const target of ['*', 'member:2379', '', '?a']) assert.equal(requestTarget(target), undefined, target);
});

test('percent signs in the path are decoded, and must give valid text', () => {
  assert.equal(requestTarget('/%76ersion')?.path, '/version');
  assert.equal(requestTarget('/a%3Fb?c%3Fd')?.path, '/a?b');
  assert.equal(requestTarget('/a%3Fb?c%3Fd')?.query, 'c%3Fd');
  for (const target of ['/%', '/%zz', '/%ff']) assert.equal(requestTarget(target), undefined, target);
});

test('doubled slashes and dots are resolved', () => {
  for (const path of ['/', '/version', '/v3/', '/a.b', '/a/b.c'])
    assert.equal(cleanPath(path), undefined, path);
  assert.equal(cleanPath('//version'), '/version');
  assert.equal(cleanPath('//'), '/');
  assert.equal(cleanPath('/v3//kv/range'), '/v3/kv/range');
  assert.equal(cleanPath('/a/../version'), '/version');
  assert.equal(cleanPath('/../../version/'), '/version/');
});
