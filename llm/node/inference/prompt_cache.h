// Prompt cache on disk (`serve --keep-read`): keys and values of prompt prefixes, so that a restarted peer needn't
// compute them again. `serve stop` deletes it.
//
//   HOME/read/MODEL/NAME   a chunk (llm/model/answer/batch.h): 8 bytes file type | 32 random bytes | a
//                          record: the chunk's owner and its tokens | records of keys and values, 1 MiB each
//
// MODEL is the beginning of the hash of its file, NAME is random. Records are encrypted (mesh/bulk/seal.h) with a key
// derived from the home's key and those 32 bytes. Records that can't be decrypted, are cut short, or belong to another
// model, cache type or version are deleted when they are found, and their text is read as if there were no cache. When
// space is needed, the least recently used chunks are deleted first, and of one text its end before its beginning.
//
// Between prompt_cache_open and prompt_cache_close only one thread may use it, the runner's; any thread may call
// prompt_cache_bytes.
#ifndef LLM_NODE_INFERENCE_PROMPT_CACHE_H
#define LLM_NODE_INFERENCE_PROMPT_CACHE_H

#include "core/sign.h"
#include "llm/hip/kept.h"
#include "llm/model/answer/batch.h"

struct home;
struct prompt_cache;

struct prompt_cache_options {
    const struct home *home;
    const struct core_key *key;  // the home's key
    struct core_hash model;
    enum hip_kept kept;
    uint64_t most;  // maximum size in bytes
};

CORE_MUST_USE enum core_err prompt_cache_open(struct prompt_cache **out, const struct prompt_cache_options *options);
void prompt_cache_close(struct prompt_cache *s);  // accepts NULL, like the functions below
const struct batch_cache *prompt_cache_for_batch(const struct prompt_cache *s);
uint64_t prompt_cache_bytes(const struct prompt_cache *s);
// Deletes the cache of a model, which mustn't be open.
void prompt_cache_remove(const struct home *home, const struct core_hash *model);
// Deletes the caches of all models, even while they are served. False: there was nothing.
bool prompt_cache_clear(const struct home *home);

#endif
