// Driver for evaluations. It is opened before the driver for tasks, which takes its kind of parts.
#include "node/driver.h"
#include "llm/node/evaluate/evaluations.h"
#include "llm/node/evaluate/model_sent.h"
#include "llm/node/evaluate/run_scores.h"

static const struct model_parts model_parts = {.choose = model_order_choose,
                                               .send = model_order_send,
                                               .read = model_part_read_model,
                                               .start = model_part_start,
                                               .free = model_sent_free};

static void open_evaluations(void *own, struct work_parts *p)
{
    *(struct evaluations *)own = (struct evaluations){.parts = p};
    p->model_parts = &model_parts;
    p->evaluations = own;
}

static void second(void *own)
{
    run_scores_second(((struct evaluations *)own)->parts->tasks);
}

static void shut(void *own)
{
    run_scores_close(own);
}

const struct driver evaluate_driver = {
    .size = sizeof(struct evaluations), .open = open_evaluations, .close = shut, .second = second};
