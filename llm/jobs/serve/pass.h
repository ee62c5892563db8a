// Header of a pipeline pass, as bytes of LAYERS_ROWS: its route through the peers, and the texts that its rows belong
// to. The parts on the route have the layers in ascending order. The first part is the peer that answers the client: it
// embeds tokens and samples them, and may have no layer itself; the rows return to it. The bytes are untrusted. Pure.
//
//   path    u8 parts | a part each:  id | u16 from | u16 end | taught: what a run taught these texts, or nothing
//           the first part begins with layer 0, each other one where the part before it ends
//   taught  32 bytes hash of its parameters | u32 rank | u32 alpha, a float's bits | u32 targets | u8 first_frozen
//   texts   a text each:  u8 number | u32 first | u32 rows   no number twice; rows 0: the text is over
#ifndef LLM_JOBS_SERVE_PASS_H
#define LLM_JOBS_SERVE_PASS_H

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"
#include "llm/jobs/serve/placement.h"

enum {
    PASS_TEXTS_MAX = 64,  // texts in one pass
    PASS_NUMBERS = 256,   // numbers for open texts
    PASS_ADAPTER_SIZE = CORE_HASH_SIZE + 13,
    PASS_PATH_SIZE = 1 + SERVE_PARTS_MAX * (CORE_ID_SIZE + 4) + PASS_ADAPTER_SIZE,
    PASS_TEXTS_SIZE = PASS_TEXTS_MAX * 9,
};

struct pass_part {
    struct core_id peer;
    uint16_t from, end;  // layers
};

struct pass_text {
    uint8_t number;
    uint32_t first, rows;  // positions
};

// An adapter (llm/model/config.h), named by its parameters, which are an object of the mesh's store.
struct pass_adapter {
    struct core_hash params;
    uint32_t rank;  // 0: no adapter
    float alpha;
    uint32_t targets;
    bool first_frozen;
};

struct pass_path {
    uint32_t count;
    struct pass_part parts[SERVE_PARTS_MAX];
    struct pass_adapter adapter;
};

struct pass_texts {
    uint32_t count, rows;  // sum over all texts
    struct pass_text texts[PASS_TEXTS_MAX];
};

void pass_write_path(struct writer *w, const struct pass_path *path);
void pass_write_texts(struct writer *w, const struct pass_texts *texts);
// MALFORMED.
CORE_MUST_USE enum core_err pass_read_path(struct pass_path *path, struct slice bytes);
CORE_MUST_USE enum core_err pass_read_texts(struct pass_texts *texts, struct slice bytes);

#endif
