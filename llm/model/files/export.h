// Export of a trained model for other programs: the whole model, or only its adapter. The same model gives the same
// bytes. Pure; any thread.
#ifndef LLM_MODEL_FILES_EXPORT_H
#define LLM_MODEL_FILES_EXPORT_H

#include "llm/model/files/base.h"
#include "llm/model/files/stream_writer.h"

enum export_form {
    EXPORT_GGUF,          // a file: the whole model, with the adapter merged
    EXPORT_SAFETENSORS,   // the same as a Hugging Face folder
    EXPORT_PEFT,          // a folder: only the adapter
    EXPORT_GGUF_ADAPTER,  // a file: only the adapter
};

bool export_form_named(const char *name, enum export_form *form);  // "gguf", "safetensors" or "peft"; false: none
// Parses "f16", "Q8_0" ..; NULL: the default type. False: there is no such type.
bool export_type_named(const char *name, enum hip_weight_type *type);

// What to export, and how. Files record the model's run in the keys `mycel.run` and `mycel.round` (in safetensors as
// text metadata); GGUF files also record the requested type, if any, so that the same file can be written again.
#define EXPORT_RUN_KEY     "mycel.run"
#define EXPORT_ROUND_KEY   "mycel.round"
#define EXPORT_WEIGHTS_KEY "mycel.weights"

struct peft;

struct export_order {
    const struct model_base *base;       // the base model; NULL: a run from scratch
    const struct model_config *trained;  // the run's configuration, with its adapter; NULL: exports `base` unchanged
    const float *params;                 // tensors_elements(trained) floats
    const struct peft *peft;             // or an adapter from PEFT's files, for a GGUF file; NULL: none
    enum export_form form;
    // Type of whole matrices: F32, F16, BF16, in GGUF also Q8_0. HIP_WEIGHT_TYPES means the default: F16, since 4 bits
    // can erase an adapter's effect; in a GGUF file, untrained tensors keep their type.
    enum hip_weight_type type;
    const char *chat_template;  // for a GGUF file; NULL: that of `base`
    const char *run;            // its id in hex; NULL: none, or that of `base`
    uint32_t round;
    const char *base_name;  // name of the base model for PEFT; "" or NULL: none
};

// Takes the files one after another: `begin` names the next one ("config.json"), `write` gets its bytes in order.
struct export_sink {
    enum core_err (*begin)(void *context, const char *name);
    stream_writer_write *write;
    void *context;
};

// USAGE for an impossible combination of form and type, MALFORMED for an adapter of another model, NON_FINITE for
// values outside the type's range, NO_MEMORY, or the sink's error. `why` (CONFIG_WHY_SIZE bytes) gets the reason.
CORE_MUST_USE enum core_err export_model(const struct export_order *order, const struct export_sink *sink, char *why);

#endif
