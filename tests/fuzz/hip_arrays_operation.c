// A launch, a fill or a copy as a leader sends it to a holder, valid or spoiled. What is accepted can be sent on.
#include "fuzz/input.h"
#include "unit/hip/arrays/kernel.h"

enum { SIZE = 4096 };

static struct mycel_array *array;
static struct mycel_code *code;

static struct mycel_array *array_named(void *context, uint32_t number)
{
    (void)context;
    return number == 1 ? array : NULL;
}

static struct mycel_code *code_named(void *context, uint32_t number)
{
    (void)context;
    return number == 1 ? code : NULL;
}

static struct array_operation *valid_operation(uint8_t choice)
{
    struct mycel_call call = {code, {8, 1, 1}, 0, PARAMETERS, {[N].number = SIZE / 4}};
    const struct array_operand to = {.array = array}, from = {.number = SIZE / 2, .array = array};
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    call.values[FROM] = call.values[TO] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, array};
    call.values[TOTAL] = (struct mycel_value){MYCEL_VALUE_SUM, 1, NULL};
    if (choice % 3 == 0)
        check(!array_launch_new(&call, &op, why));
    else if (choice % 3 == 1)
        check(!array_transfer_new(ARRAY_FILL, to, NULL, 64, 0, &op, why));
    else
        check(!array_transfer_new(ARRAY_COPY, to, &from, 64, 0, &op, why));
    return op;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t bytes[4096];
    const struct array_names names = {array_named, code_named, NULL};
    struct reader in = reader_over(data, size);
    struct writer sent = {0}, again = {0};
    if (!code) {
        code = make_code(PROVEN);
        array = array_new(SIZE, SIZE, 0, MEMORY_ADDRESS);
        array->number = code->number = 1;
    }
    struct array_operation *op = valid_operation(read_u8(&in));
    check(array_run_write(&sent, op) && sent.size <= sizeof bytes);
    array_operation_free(op);
    memcpy(bytes, sent.data, sent.size);
    op = array_run_read((struct slice){bytes, input_spoil(&in, bytes, sent.size, sizeof bytes)}, names);
    check(op || size > 1);
    if (op) check(array_run_write(&again, op));
    check(size > 1 || (again.size == sent.size && memcmp(again.data, sent.data, sent.size) == 0));
    array_operation_free(op);
    free(sent.data);
    free(again.data);
    return 0;
}
