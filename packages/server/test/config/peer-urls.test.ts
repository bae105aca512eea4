/** Peer URLs in clients' requests. The results are those of etcd 3.7. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readPeerUrls } from '@synod/runtime/addresses/urls.ts';

test('URLs are normalized and sorted, and duplicates are kept', () => {
  assert.deepEqual(readPeerUrls(['http://b:1', 'HTTP://a:1 ']), ['http://a:1', 'http://b:1']);
  assert.deepEqual(readPeerUrls(['http://a:1', 'http://a:1']), ['http://a:1', 'http://a:1']);
  assert.deepEqual(readPeerUrls(['unix:/x']), ['unix:/x']);
});

test('refuses an empty list, URLs with a path or without a port, and two URLs in one text', () => {
  for (const texts of [[], [''], ['http://a:1/'], ['http://a'], ['http://a:1,http://b:1']])
    assert.equal(readPeerUrls(texts), undefined, texts.join());
});
