// Hugging Face's cache on this machine, shared with other programs: blobs by hash, and a folder for each commit with
// links to them. One thread.
//
//   $HF_HUB_CACHE, $HF_HOME/hub or ~/.cache/huggingface/hub
//     models--OWNER--NAME/blobs/HASH  snapshots/COMMIT/FILE  refs/main
#ifndef LLM_TOOLS_HUB_CACHE_H
#define LLM_TOOLS_HUB_CACHE_H

#include "core/error.h"
#include "llm/tools/hub/listing.h"

enum { CACHE_PATH_SIZE = 1024 };

struct hub_cache {
    char folder[CACHE_PATH_SIZE / 2];  // folder of the repository
    char commit[HUB_HASH_SIZE];
};

// `commit` "": the last one that was fetched; NOT_FOUND if there is none. Creates missing folders; IO ..
CORE_MUST_USE enum core_err hub_cache_open(struct hub_cache *c, const char *repo, const char *commit);
// Whether the complete file is in the cache.
bool hub_cache_has(const struct hub_cache *c, const struct hub_file *file);
// Path of an incomplete file, which may have data from an interrupted transfer.
void hub_cache_unfinished(const struct hub_cache *c, const struct hub_file *file, char path[CACHE_PATH_SIZE]);
// Moves a complete file to its final place, and links its name.
CORE_MUST_USE enum core_err hub_cache_finish(const struct hub_cache *c, const struct hub_file *file);
// Links the name of a file that is in the cache from another commit.
CORE_MUST_USE enum core_err hub_cache_link(const struct hub_cache *c, const struct hub_file *file);
// Marks the commit as the newest.
CORE_MUST_USE enum core_err hub_cache_commit(const struct hub_cache *c);
// A file's path, or that of the commit's folder (NULL).
void hub_cache_path(const struct hub_cache *c, const struct hub_file *file, char path[CACHE_PATH_SIZE]);
// Lists the commit's folder in the format of the hub's API; release the result.
json_t *hub_cache_list(const struct hub_cache *c);

#endif
