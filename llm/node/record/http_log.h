// A run's log of decisions for the page's server, as the files of an exported record (runs/ledger/record/tlog.h):
// checkpoint, checkpoint.vkey and tiles, made on request. For the run requested last, memory has a hash for each full
// tile, and the hashes of the entries in the last tile. The former are also in the run's folder (`tiles`), so a long
// log is read only once. A request reads at most LOG_STEP entries; for a log without recent requests, the first answers
// are older checkpoints. Loop's thread.
#ifndef LLM_NODE_RECORD_HTTP_LOG_H
#define LLM_NODE_RECORD_HTTP_LOG_H

#include "core/hash.h"
#include "runs/ledger/record/tlog.h"

struct runs;

enum { LOG_STEP = 8192 };

struct http_log {
    struct core_hash run;
    struct tlog_hash *tiles;  // roots of the full tiles, with room for one more
    uint64_t count, room;     // number of entries; capacity for tiles
    uint64_t saved;           // number of tiles on disk
    struct tlog_hash last[TLOG_TILE_WIDTH];
};

// Makes a file for the run with this id in hex; malloc'd. NOT_FOUND: no such run, or the log has no such file (yet).
CORE_MUST_USE enum core_err http_log_file(struct http_log *l, struct runs *runs, const char *run, const char *name,
                                          struct writer *out);
void http_log_free(struct http_log *l);

#endif
