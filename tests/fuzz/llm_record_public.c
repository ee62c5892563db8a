// The record of a public run whose stewards all lie: they sign any description, report, manifest, list and step.
#include "fuzz/any_signature.h"
#include "fuzz/input.h"
#include "llm/record/public_page.h"
#include "llm/record/public_replay.h"
#include "llm/record/public_story.h"
#include "llm/record/record_export.h"
#include "unit/llm/record/made_public.h"

enum { MORE = 256 };

static struct made *made;

// In memory of its own size, so that a sanitizer sees its end.
static struct slice spoil(struct reader *in, struct slice bytes)
{
    uint8_t *room = malloc(bytes.size + MORE);
    memcpy(room, bytes.data, bytes.size);
    const size_t size = input_spoil(in, room, bytes.size, bytes.size + MORE);
    const struct slice spoilt = {memcpy(malloc(size + !size), room, size), size};
    free(room);
    return spoilt;
}

static enum core_err get(void *in, const struct core_hash *root, enum public_object_kind kind, struct slice *bytes)
{
    static struct slice parts[CONFIG_TENSORS_MAX];
    if (kind == PUBLIC_OBJECT_PARAMS) {
        const size_t size = tensors_parameters(&tiny) * sizeof(float);
        const uint32_t count = record_params_parts(&made->spec.training, made->weights[0], false, parts);
        struct writer w = writer_over(malloc(size), size);
        for (uint32_t i = 0; i < count; i++) write_bytes(&w, parts[i].data, parts[i].size);
        *bytes = (struct slice){w.data, size};
        return CORE_ERR_OK;
    }
    for (uint32_t i = 0; i < made->object_count; i++) {
        if (!hash_equal(&made->objects[i].root, root)) continue;
        *bytes = spoil(in, made->objects[i].bytes);
        return CORE_ERR_OK;
    }
    return CORE_ERR_NOT_FOUND;
}

static enum core_err report(struct public_reader *r, struct reader *in)
{
    char part[16];
    struct public_models models = {0};
    const struct slice text = input_bytes(in, sizeof part - 1);
    snprintf(part, sizeof part, "%.*s", (int)text.size, text.size ? (const char *)text.data : "");
    json_t *story = public_story(r);
    char *page = public_page(r, true);
    check(story && page && !strstr(page, "<script"));
    public_story_add_history(r, story);
    const enum core_err chosen = public_replay_choose(r, part, &(struct public_replay_order){0});
    check(chosen != CORE_ERR_VERIFY_FAILED);
    const enum core_err err = public_models_reach(&models, r, r->head.round);
    public_models_free(&models);
    json_decref(story);
    free(page);
    return err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice values[MADE_ENTRIES];
    struct reader in = reader_over(data, size);
    char why[RECORD_WHY_SIZE];
    if (!made) {
        made = made_with_cheats("<script>");
        made_sign_replacement(made);
    }
    struct record record = made->record;
    struct public_reader r = {.record = &record, .source = {get, &in}, .skips_rules = read_u8(&in) & 1, .why = why};
    // A spoilt manifest is the last, since the next one names its hash.
    const uint32_t spoilt = read_u8(&in) % record.count;
    if (spoilt && public_phase_of(spoilt) == PUBLIC_MANIFEST) record.count = spoilt + 1;
    record.values = memcpy(values, made->values, sizeof values);
    values[spoilt] = spoil(&in, values[spoilt]);
    record.replacements = spoil(&in, record.replacements);
    enum core_err err = public_reader_open(&r);
    if (!err) err = public_reader_take_all(&r);
    if (!err) err = report(&r, &in);
    check(!err || size > 0);  // without a change the fuzzer must reach the end
    public_reader_close(&r);
    free((void *)(uintptr_t)values[spoilt].data);
    free((void *)(uintptr_t)record.replacements.data);
    return 0;
}
