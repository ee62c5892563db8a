// Driver of the room that runs models (inference.h). The kinds of work use it, so it is opened before them.
#include "node/driver.h"
#include "llm/node/inference/generate.h"
#include "node/parts.h"

static void open(void *own, struct work_parts *p)
{
    struct inference *room = p->inference = own;
    *room = (struct inference){
        .rt = p->rt, .self = p->self, .devices = p->devices, .bases = p->bases, .memory = {.devices = p->devices}};
}

static void second(void *own)
{
    memory_tell_devices(&((struct inference *)own)->memory);
    generate_second(own);
}

static void stop(void *own)
{
    generate_stop(own);
}

const struct driver inference_driver = {.size = sizeof(struct inference), .open = open, .second = second, .stop = stop};
