// A model's file that is loaded only in part, as some layers need it. Its chunks are fetched one by one and stay in the
// store. In memory they have the same positions as in the file; the gaps take no memory and are never read.
//
//   partial_file_load: NOT_FOUND, `wants` says which chunks --node/transfers.h fetches them--> again --> OK
//
// The beginning of the file is needed first, since it has the positions of the layers. The thread that computes with
// the model loads the file; `wants` belongs to the loop between two calls.
#ifndef LLM_NODE_INFERENCE_PARTIAL_FILE_H
#define LLM_NODE_INFERENCE_PARTIAL_FILE_H

#include "node/store/transfers.h"
#include "mesh/store/object.h"

struct model_base;

struct partial_file {
    struct shared_store *store;
    struct core_hash root;
    struct chunk_set wants, loaded;
    struct object_index index;
    uint32_t mapped;           // number of chunks mapped directly from their files
    struct slice bytes;        // address range for the whole file
    struct model_base *model;  // set after OK
};

// Loads layers `from` to `end` - 1; other loaded layers stay. Errors of the model reader and NO_MEMORY, with details in
// `why` (CONFIG_WHY_SIZE bytes).
CORE_MUST_USE enum core_err partial_file_load(struct partial_file *p, uint32_t from, uint32_t end, char *why);
// Only reads in the file's head which chunks they need, present or not. OK: `wants` has all of these.
CORE_MUST_USE enum core_err partial_file_plan(struct partial_file *p, uint32_t from, uint32_t end, char *why);
void partial_file_close(struct partial_file *p);

#endif
