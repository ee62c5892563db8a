#include "llm/tools/llm.h"

#include "node/driver.h"
#include "llm/node/models/model_kernels.h"
#include "llm/tools/data/data.h"
#include "llm/tools/record/record.h"

// Each stands in its node/KIND/driver.c.
extern const struct driver models_driver, inference_driver, documents_driver, public_driver, train_driver,
    evaluate_driver, serve_driver, record_driver, launch_driver;

static const struct driver *const drivers[] = {
    &models_driver,   &inference_driver, &documents_driver, &public_driver, &train_driver,
    &evaluate_driver, &serve_driver,     &record_driver,    &launch_driver, NULL,
};

static int read_test_rows(struct call *call, const char *path, const char *name, int *file)
{
    struct data_summary summary;
    const struct data_order order = {.paths = &path, .count = 1, .what = "test rows", .tested = true};
    const int status = data_read(call, &order, file, &summary);
    if (!status) output_note(&call->out, "%s: %s", name, summary.text);
    return status;
}

const struct application llm_application = {
    .drivers = drivers,
    .kernels = &model_kernels,
    .commands = llm_commands,
    .command_count = LLM_COMMAND_LISTS,
    .records = &run_records,
    .read_test_rows = read_test_rows,
};
