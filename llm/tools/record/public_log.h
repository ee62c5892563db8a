// A public run's log and objects as this home's steward gives them (llm/node/record/verbs_public.c). The peer fetches
// an object that it lacks from the other stewards. Nothing here prints; an error's details go to `why`. One thread.
#ifndef LLM_TOOLS_RECORD_PUBLIC_LOG_H
#define LLM_TOOLS_RECORD_PUBLIC_LOG_H

#include "llm/record/public_reader.h"
#include "tools/cli/call.h"

struct public_log {
    struct call *call;
    char run[2 * CORE_HASH_SIZE + 1];
    struct record record;  // it owns all its bytes, and may end within a round
    struct record_member signer;
    uint32_t room;
    uint32_t peer_entries;  // at the last request
    int64_t train_bytes;    // of the data's first part; -1: the peer lacks the data
    bool is_replaced;       // the peer is no steward any more, so its log stands still
    char why[RECORD_WHY_SIZE];
};

// Asks for the public run that the word names, and gets none of its entries yet. Returns an exit status, after printing
// an error. `run` stays "" if the peer doesn't answer, or knows no such run.
int public_log_find(struct public_log *log, struct call *call, const char *word);
void public_log_free(struct public_log *log);
// Begins with the entries and the replacements of a record. NO_MEMORY.
CORE_MUST_USE enum core_err public_log_copy(struct public_log *log, const struct record *r);
// Adds the entries that the peer has now. These functions: UNREACHABLE or NOT_FOUND if a later try may succeed;
// INTERRUPTED, MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err public_log_pull(struct public_log *log);
CORE_MUST_USE enum core_err public_log_fetch(struct public_log *log, const struct core_hash *root, struct slice *bytes);
// Has the peer sign a checkpoint. The caller frees the note.
CORE_MUST_USE enum core_err public_log_sign(struct public_log *log, uint32_t size, const struct tlog_hash *root,
                                            struct slice *note);

// Pulls the log, and takes its whole rounds with a zeroed reader, but for `skips_rules`. Close the reader in any case.
CORE_MUST_USE enum core_err public_log_read(struct public_log *log, struct public_reader *reader);

#endif
