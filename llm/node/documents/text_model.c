#include "llm/node/documents/text_model.h"

#include "core/utf8.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"

enum core_err text_model_open(struct text_model *m, const struct core_hash *model)
{
    const struct devices *devices = m->room->devices;
    if (m->runner && hash_equal(&m->model, model)) return CORE_ERR_OK;
    text_model_close(m);
    m->model = *model;
    m->use = (struct model_use){
        .model = *model, .weights = base_models_size(m->room->bases, model), .place = {.device = "cpu"}};
    const struct runner_options options = {.source = {.bases = m->room->bases, .file = *model},
                                           .devices = m->room->devices,
                                           .use = &m->use,
                                           .lane = devices_cpu_lane(devices),
                                           .rank = RUN_NORMAL,  // its owner waits
                                           .own = &(struct read_options){0},
                                           .told = m->told,
                                           .context = m->context};
    const enum core_err err = runner_open(&m->runner, &read_requests, &options);
    if (err)
        m->runner = NULL;
    else
        memory_add(&m->room->memory, &m->use);
    return err;
}

void text_model_close(struct text_model *m)
{
    if (!m->runner) return;
    runner_close(m->runner);
    memory_remove(&m->room->memory, &m->use);
    m->runner = NULL;
}

enum runner_state text_model_state(const struct text_model *m)
{
    char why[CONFIG_WHY_SIZE];
    return m->runner ? runner_state(m->runner, why) : RUNNER_FAILED;
}

json_t *text_model_passage(const uint8_t text[PASSAGE_SUBJECT], size_t size)
{
    uint8_t good[UTF8_GROWTH * PASSAGE_SUBJECT];
    return json_stringn((const char *)good, utf8_repair((struct slice){text, size}, good));
}
