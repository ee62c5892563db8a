// Internals of the reader, shared by answer.c (texts) and pass.c (forward passes).
#ifndef LLM_MODEL_ANSWER_ANSWER_PARTS_H
#define LLM_MODEL_ANSWER_ANSWER_PARTS_H

#include "llm/model/answer/answer.h"
#include "llm/model/answer/state.h"
#include "llm/model/mtp.h"
#include "llm/model/views.h"

// An adapter in GPU memory, shared by all answers that use it.
struct gpu_adapter {
    const float *host;
    float *device;
    uint32_t answers;
};

// Rows of a pass, with their answers.
struct plan {
    struct forward_span spans[ANSWERS_MAX];
    struct answer *answers[ANSWERS_MAX];
    uint32_t count, rows;
};

// A pass in progress.
struct pass {
    struct answer *answers[ANSWERS_MAX];
    uint32_t count, own;
    uint32_t ahead;  // rows sent ahead
    bool last;       // this is the last plan of the pass
    struct plan plan;
    struct answer_handoff handoff;
};

struct answer_reader {
    struct model_config config;  // its context is the length limit of answers
    struct model_part part;
    struct hip_device *device;
    struct hip_stream *stream;
    struct model_views views;
    uint32_t rows;         // rows of a pass
    uint32_t row_values;   // maximum number of values that a row has between two layers (llm/model/inputs.h)
    uint32_t prompt_rows;  // of these for texts with several unprocessed tokens; 0: all
    enum hip_kept kv_type;
    void *memory;  // the device allocation that contains struct buffers
    struct buffers {
        float *cosines, *sines;
        int32_t *tokens;
        struct hip_place *places;  // llm/model/places.h; only a GPU uses them
        struct layer_activations shared;
        struct head_activations head;  // for the last row of each answer
        float *joined;                 // [rows, 2 width], for a model that follows another
    } buffers;
    struct layer_activations layers[CONFIG_LAYERS_MAX];  // each is buffers.shared
    struct forward pass_template;                        // template of a pass, without rows
    float *likelihoods;                                  // [vocab]
    float *
        after_guesses;  // [ANSWERS_MAX, vocab], logits of a pass with guesses; on the device if it can read host memory
    struct sample_candidate *room;  // [vocab]
    // Sampling uses host memory: with a GPU, a second stream does it on the CPU.
    struct hip_device *host;         // NULL: the device reads host memory itself
    struct hip_stream *host_stream;  // stream for the likelihoods
    struct hip_place *places;        // with a GPU: what buffers.places are copied from
    bool slides, draws_bytes;
    struct gpu_adapter adapters[ANSWERS_MAX];
    struct pass pass;
    uint64_t passes;
    // If other peers may have layers:
    bool distributed;
    float *passed;        // [rows, all values of a row], unless they are in host memory already; else NULL
    uint64_t open, over;  // bit masks of text numbers; `over`: closed, but not reported yet
};

struct answer {
    struct answer_reader *reader;
    const float *adapter;  // the device's
    struct answer_state state;
    struct sampling sampling;
    uint32_t drawn;   // sampled tokens
    int32_t *tokens;  // [context]
    uint32_t length;
    uint32_t expected;  // `length` plus the guessed tokens
    float *logits;      // [vocab], for the token after the last one, once all are processed
    float *now;         // the current logits: `logits`, or a row of the reader's after a correct guess
    float *guessed;     // the first of those rows
    struct text_outputs outputs;
    struct followed follows;           // for the unprocessed tokens
    uint32_t before;                   // tokens that precede this text in a longer one
    struct answer_states last_states;  // from pass number `left_by`
    uint64_t last_states_pass;
    struct {
        float *x;             // data of the rows between two layers
        uint32_t rows, next;  // `next`: next layer; 0: there are no such rows
    } layered;                // answer_read_layers
    uint32_t number;          // its number among the reader's texts, if other peers have layers
    uint64_t division;        // division under which it was processed
};

#endif
