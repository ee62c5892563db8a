#include "llm/node/inference/placement.h"

#include <stdio.h>
#include <string.h>

#include "node/compute/devices.h"
#include "node/runtime.h"

enum { AGAIN_MS = 60000 };  // pause after a GPU that had no room, or failed

// The model is back on the processor, or never left it.
static void has_left(struct placement_choice *c, struct devices *devices, const char *name,
                     const struct model_device *now)
{
    struct device *d = devices_called(devices, c->gpu);
    event_emit(&devices->rt->events, "device.left", EV_TEXT("device", c->gpu), EV_TEXT("model", name),
               EV_TEXT("why", now->why[0] ? now->why : "its layers were reassigned"));
    if (now->failed && d) device_lose(devices, d, now->why);
    c->gpu[0] = 0;
    c->again_ms = now->why[0] ? devices->rt->now_ms + AGAIN_MS : 0;
}

bool placement_choose(struct placement_choice *c, struct devices *devices, const char *name,
                      const struct model_device *now, uint64_t bytes, struct model_device *to)
{
    if (c->gpu[0] && strcmp(now->device, c->gpu) != 0) has_left(c, devices, name, now);
    const struct device *d = c->gpu[0] ? devices_called(devices, c->gpu) : NULL;
    if (d && (device_state(devices, d) == DEVICE_ELSEWHERE || (d->wrong & HIP_USE_ANSWERS))) {
        *to = (struct model_device){.device = "cpu"};
        return true;
    }
    if (c->gpu[0] || devices->rt->now_ms < c->again_ms) return false;
    const struct device *next = devices_answer_on(devices, bytes);
    if (!next) return false;
    snprintf(c->gpu, sizeof c->gpu, "%s", next->name);
    *to = (struct model_device){.bytes = device_memory(devices, next)};
    snprintf(to->device, sizeof to->device, "%s", next->name);
    event_emit(&devices->rt->events, "device.answers", EV_TEXT("device", c->gpu), EV_TEXT("model", name));
    return true;
}

void placement_close(struct placement *p)
{
    if (p->close) p->close(p->owner);
    gpu_place_close(&p->gpu);
}

enum core_err placement_leave(struct placement *p, struct model_device *now, enum core_err err)
{
    *now = (struct model_device){0};
    if (err != CORE_ERR_WOULD_BLOCK) hip_device_why(p->gpu.device, now->why, sizeof now->why);
    model_device_leave(now, err);
    placement_close(p);
    return p->open(p->owner, NULL);
}

enum core_err placement_move(struct placement *p, struct model_device *to)
{
    enum core_err err = CORE_ERR_OK;
    placement_close(p);
    if (model_device_is_gpu(to)) {
        struct answer_options reader = p->reader;
        const uint64_t bytes = to->bytes;
        err = gpu_place_open(&p->gpu, to, &reader);
        // The processor computes texts too long for the GPU's memory.
        if (err == CORE_ERR_NO_MEMORY && reader.context > ANSWER_CONTEXT) {
            to->why[0] = 0;
            to->bytes = bytes;
            reader.context = ANSWER_CONTEXT;
            err = gpu_place_open(&p->gpu, to, &reader);
        }
        if (err) model_device_leave(to, err);
    }
    err = p->open(p->owner, p->gpu.device ? &p->gpu : NULL);
    return err && p->gpu.device ? placement_leave(p, to, err) : err;
}
