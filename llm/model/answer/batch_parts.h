// Internals of a batch, shared by batch.c (requests and passes), batch_slots.c (cached texts) and batch_pace.c (prompts
// beside others' tokens).
#ifndef LLM_MODEL_ANSWER_BATCH_PARTS_H
#define LLM_MODEL_ANSWER_BATCH_PARTS_H

#include "llm/model/answer/batch.h"
#include "llm/model/answer/draft_model.h"

enum {
    READERS = 4,             // adapter forms in use at the same time
    PROMPT_ROWS_FIRST = 32,  // prompt_rows before any pass was measured
    TURN = 64,               // tokens, and a quarter of the text that has to be read again for the next one
};

// A reader for all answers with the same form of adapter, or without one.
struct reading {
    struct answer_reader *reader;  // NULL: free
    struct adapter form;
    struct core_hash params;  // if other peers have layers, it is for this adapter only
    uint64_t used;            // number of the last pass that used it
};

struct slot {
    struct answer *answer;  // NULL: free
    struct reading *reading;
    struct answer_adapter adapter;  // held
    struct question *question;      // NULL: cached for a later request
    uint64_t used;
    uint64_t fits;      // answer_read_layers' `work` that fits in a pass; 0: not known yet
    bool sits_out;      // it isn't part of this pass
    bool loads_prefix;  // its prefix is being loaded from the prompt cache, and it isn't part of a pass until then
    uint32_t saved;     // tokens that are saved there, or can't be
    // The draft model's guesses from token `drafted_at` on.
    uint32_t drafted, drafted_at, draft[DRAFT_MODEL_MOST];
};

struct batch {
    struct batch_options options;
    struct batch_place place;
    enum core_err stuck;
    struct model_config config;
    uint32_t layers;  // on this device
    uint32_t most;    // simultaneous answers
    struct reading readings[READERS];
    struct slot slots[ANSWERS_MAX];
    struct question *first;      // first in the queue
    struct draft_model *draft;   // NULL: none, or not on this device
    struct spellings spellings;  // opened for the first request with a grammar
    uint64_t *allowed;           // [vocab / 64 + 1]
    uint64_t passes, questions;
    uint64_t had;       // tokens that the last started request had received before its start
    uint64_t rows[2];   // rows processed for the owner's requests and for guests', while the owner has some
    bool guests_stand;  // guests are left out of this pass
    struct answer_division division;
    enum core_err divided;
    uint32_t at;  // index of the next reader
    uint64_t before[2];
    // Work of this pass: texts that it writes tokens for; whether it reads prompts; whether it exchanges chunks with
    // the prompt cache, so that its time says nothing about the next one's.
    struct batch_load {
        uint32_t writes, rows;
        bool reads, caches;
    } load;
    // batch_pace.c:
    struct slot *layered;  // the only text of this pass, which reads some of its layers; NULL: a pass through all
    uint64_t layers_read;  // rows times layers of that
    uint64_t token_us;     // time of a pass that only writes tokens
    uint32_t prompt_rows;  // limit for prompts beside tokens
    const struct answer_handoff *handoff;
    uint8_t *chunk;  // chunk being loaded from or saved to the prompt cache
    size_t chunk_size;
};

// Whether the slot is part of this pass of `r`.
bool slot_takes_part(const struct batch *b, const struct slot *s, const struct reading *r);
// Whether it has more tokens to read than its last one.
bool slot_reads(const struct slot *s);
// Chooses the texts of the next pass.
void batch_choose_texts(struct batch *b);
// Reads some layers of `b->layered`.
CORE_MUST_USE enum core_err batch_read_layers(struct batch *b);
// Makes guesses for the texts of a pass.
void slots_look_ahead(struct batch *b, const struct reading *r);
// Frees the cached text of a slot without a request.
void slot_free(struct batch *b, struct slot *s);
// The slot's request has ended or was removed. Texts that were only processed, not continued, aren't cached.
void slot_leave(struct batch *b, struct slot *s);
// The least recently used slot without a request; of this reader or, for NULL, of any.
struct slot *slots_oldest_kept(struct batch *b, const struct reading *reading);
// Frees all cached texts and all readers.
void slots_forget(struct batch *b);
// Preempts the last request to free memory for the others; it then waits before all later ones. At least `least`
// requests stay.
bool slots_put_back(struct batch *b, uint32_t least);
// A request that has had its turn yields its slot to `q`. False: there is none.
bool slots_end_turn(struct batch *b, const struct question *q);
// Frees cached texts until there is memory for a new one (none for a size of 0) and for `more` tokens of the existing
// ones. False: running texts need the memory.
bool slots_make_room(struct batch *b, uint64_t size, uint32_t more);
// Loads a chunk for each text that has one in the prompt cache; false: none has.
bool batch_cache_load(struct batch *b);
// Saves a chunk there; false: there is none to save.
bool batch_cache_save(struct batch *b);
// Gives a question a slot with its text. WOULD_BLOCK: try later; IN_USE: try later, but other requests needn't wait.
CORE_MUST_USE enum core_err slots_begin(struct batch *b, struct question *q);

#endif
