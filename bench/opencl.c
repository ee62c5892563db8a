#include "bench/opencl.h"

#include <stdlib.h>

#include "core/check.h"
#include "core/library.h"

// From the OpenCL 1.2 specification.
enum { CL_DEVICE_TYPE_CPU = 2, CL_MEM_READ_WRITE = 1, CL_MEM_USE_HOST_PTR = 8 };
// clang-format off
#define OPENCL_CALLS(X) \
    X(int, clGetPlatformIDs, (uint32_t, void **, uint32_t *)) \
    X(int, clGetDeviceIDs, (void *, uint64_t, uint32_t, void **, uint32_t *)) \
    X(void *, clCreateContext, (void *, uint32_t, void **, void *, void *, int *)) \
    X(void *, clCreateCommandQueue, (void *, void *, uint64_t, int *)) \
    X(void *, clCreateBuffer, (void *, uint64_t, size_t, void *, int *)) \
    X(void *, clCreateProgramWithSource, (void *, uint32_t, const char **, size_t *, int *)) \
    X(int, clBuildProgram, (void *, uint32_t, void **, const char *, void *, void *)) \
    X(void *, clCreateKernel, (void *, const char *, int *)) \
    X(int, clSetKernelArg, (void *, uint32_t, size_t, const void *)) \
    X(int, clEnqueueNDRangeKernel, (void *, void *, uint32_t, size_t *, size_t *, size_t *, uint32_t, void *, void *)) \
    X(int, clEnqueueWriteBuffer, (void *, void *, uint32_t, size_t, size_t, void *, uint32_t, void *, void *)) \
    X(int, clEnqueueReadBuffer, (void *, void *, uint32_t, size_t, size_t, void *, uint32_t, void *, void *))
#define OPENCL_POINTER(result, name, arguments) static result (*name) arguments;  // NOLINT(bugprone-macro-parentheses)
#define OPENCL_FIND(result, name, arguments)    && library_find(library, #name, &(name))
OPENCL_CALLS(OPENCL_POINTER)
// clang-format on

bool opencl_open(struct opencl *o, const char *source, bool avx2, void *input, size_t input_size, size_t out_size)
{
    void *platform, *device;
    (void)setenv("OCL_ICD_VENDORS", "pocl.icd", 1);
    (void)setenv("POCL_MAX_PTHREAD_COUNT", "1", 1);
    if (avx2) (void)setenv("POCL_KERNELLIB_NAME", "avx2", 1);
    void *library = library_open("libOpenCL.so.1", "clGetPlatformIDs");
    if (!(library OPENCL_CALLS(OPENCL_FIND)) || clGetPlatformIDs(1, &platform, NULL) ||
        clGetDeviceIDs(platform, CL_DEVICE_TYPE_CPU, 1, &device, NULL))
        return false;
    void *context = clCreateContext(NULL, 1, &device, NULL, NULL, NULL);
    o->queue = clCreateCommandQueue(context, device, 0, NULL);
    o->buffers[0] = clCreateBuffer(context, CL_MEM_USE_HOST_PTR, input_size, input, NULL);
    o->buffers[1] = clCreateBuffer(context, CL_MEM_READ_WRITE, out_size, NULL, NULL);
    o->buffers[2] = clCreateBuffer(context, CL_MEM_READ_WRITE, 4096, NULL, NULL);
    void *program = clCreateProgramWithSource(context, 1, &source, NULL, NULL);
    if (program && !clBuildProgram(program, 1, &device, "", NULL, NULL)) o->program = program;
    return o->program != NULL;
}

bool opencl_choose(struct opencl *o, const char *kernel)
{
    o->kernel = o->program ? clCreateKernel(o->program, kernel, NULL) : NULL;
    for (uint32_t i = 0; o->kernel && i < 3; i++)
        check(!clSetKernelArg(o->kernel, 1 + i, sizeof(void *), &o->buffers[i]));
    return o->kernel != NULL;
}

void opencl_run(struct opencl *o, uint64_t over, size_t rows, size_t x, size_t y, void *totals, size_t size)
{
    check(!clSetKernelArg(o->kernel, 0, sizeof over, &over));
    check(!clEnqueueWriteBuffer(o->queue, o->buffers[2], true, 0, size, totals, 0, NULL, NULL));
    check(!clEnqueueNDRangeKernel(o->queue, o->kernel, 2, NULL, (size_t[]){over / rows, rows}, (size_t[]){x, y}, 0,
                                  NULL, NULL));
    check(!clEnqueueReadBuffer(o->queue, o->buffers[2], true, 0, size, totals, 0, NULL, NULL));
}

void opencl_move_out(struct opencl *o, void *bytes, size_t size, bool there)
{
    check(!(there ? clEnqueueWriteBuffer : clEnqueueReadBuffer)(o->queue, o->buffers[1], true, 0, size, bytes, 0, NULL,
                                                                NULL));
}
