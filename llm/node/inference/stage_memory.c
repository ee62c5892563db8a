#include "llm/node/inference/stage_memory.h"

#include <stdio.h>
#include <string.h>

#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/parts.h"

void stage_count_memory(struct stage *s)
{
    s->use.weights = s->layers ? s->bytes / s->layers * (s->end - s->from) : 0;
}

size_t stage_rows_size(const struct stage *s, uint32_t rows, uint32_t layer)
{
    return (size_t)rows * config_row(&s->config, layer) * sizeof(float);
}

uint64_t stages_memory(const struct stages *all, const struct stage *stage)
{
    if (all->parts->self->options->no_models || all->parts->devices->rests[0]) return 0;
    return memory_for_member(&all->parts->inference->memory, stage ? &stage->use : NULL);
}

bool stages_gpu(const struct stages *all, const struct stage *stage, uint64_t *memory, uint64_t *mbytes_per_s)
{
    const struct device *d = devices_answer_on(all->parts->devices, 0);
    const struct device *own = stage ? devices_called(all->parts->devices, stage->use.place.device) : NULL;
    *memory = *mbytes_per_s = 0;
    if (own && device_state(all->parts->devices, own) == DEVICE_UP) d = own;
    if (d) *memory = device_memory(all->parts->devices, d) + (d == own ? stage->use.place.bytes : 0);
    if (d) *mbytes_per_s = (uint64_t)(d->rates.gbytes_per_s * 1000);
    return all->parts->devices->count > DEVICE_CPU + 1;
}

bool stage_choose_place(struct stage *s, struct model_device *to)
{
    char name[2 * sizeof s->model.bytes + 1];
    hex_encode(name, s->model.bytes, sizeof s->model.bytes);
    name[8] = 0;
    return placement_choose(&s->choice, s->all->parts->devices, name, &s->use.place, s->use.weights, to);
}
