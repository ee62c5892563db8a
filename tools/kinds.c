#include "tools/kinds.h"

#include <stddef.h>

// Each stands in its node/KIND/driver.c.
extern const struct driver models_driver, inference_driver, documents_driver, train_driver, map_driver, serve_driver,
    council_driver, record_driver, apps_driver, inspect_driver, group_driver, cluster_driver, steps_driver;

const struct driver *const kinds_of_work[] = {
    &models_driver,  &inference_driver, &documents_driver, &train_driver, &map_driver,
    &serve_driver,   &council_driver,   &record_driver,    &apps_driver,  &group_driver,
    &inspect_driver, &cluster_driver,   &steps_driver,     NULL,
};
