// Any bytes as an order for the process that holds programs, and a good one with some of its bytes changed: refused, or
// read into what is written as the same bytes, and names no part outside the holder's folder.
#include <string.h>

#include "core/check.h"
#include "node/sandbox/holder.h"
#include "node/sandbox/job_device.h"

static void read_one(const uint8_t *data, size_t size)
{
    static struct holder_order order;
    static uint8_t again[HOLDER_ORDER_MAX];
    if (!holder_order_read(data, size, "/t", &order)) return;
    check(strncmp(order.order.folder, "/t/", 3) == 0 && !strstr(order.order.folder, "/../"));
    check(holder_order_write(&order.order, again) == size && memcmp(again, data, size) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t good[HOLDER_ORDER_MAX];
    char name[] = "film/x", at[] = "/home/x";
    const struct sandbox_place place = {name, at};
    const struct sandbox_order order = {.folder = "/t/1/2",
                                        .sent = "/t/1/sent",
                                        .sent_names = (const char *const[]){"a/b"},
                                        .sent_count = 1,
                                        .places = &place,
                                        .place_count = 1,
                                        .words = (const char *const[]){"cp", "a b", NULL},
                                        .fuse_mounts = size % 2 ? "/m" : NULL,
                                        .job_address = size % 4 == 3 ? job_device_address(1) : 0,
                                        .own = true};
    read_one(data, size);
    const size_t whole = holder_order_write(&order, good);
    for (size_t i = 0; i < size && i < whole; i++) good[i] ^= data[i];
    read_one(good, whole);
    return 0;
}
