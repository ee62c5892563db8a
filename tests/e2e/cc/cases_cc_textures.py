"""`mycel cc`: textures. The expected values follow from the formulas of CUDA's guide, on texels that make them exact."""
import os

from harness import World, case, equal, expect
from support.kernels.cc import start
from support.kernels.fake_gpus import fake
from support.tasks import lenders

COVERS = ("hip/toolkit",)
MAIN_CASES = ()

# Texel (x, y) of the image of 4 x 3 is 10 * y + x + 1. A C file makes its objects.
MAKER = r"""#include <cuda_runtime.h>
#include <string.h>
cudaTextureObject_t make(cudaArray_t array, int address, int filter, int unit, int read)
{
    struct cudaResourceDesc resource;
    struct cudaTextureDesc how;
    cudaTextureObject_t made;
    memset(&resource, 0, sizeof resource), memset(&how, 0, sizeof how), memset(&made, 0, sizeof made);
    resource.resType = cudaResourceTypeArray, resource.res.array.array = array;
    how.addressMode[0] = how.addressMode[1] = address, how.filterMode = filter, how.normalizedCoords = unit, how.readMode = read;
    how.borderColor[0] = -8;
    cudaCreateTextureObject(&made, &resource, &how, NULL);
    return made;
}
"""

PROGRAM = r"""#include <stdio.h>
extern "C" cudaTextureObject_t make(cudaArray_t array, int address, int filter, int unit, int read);
texture<int2> pairs;
static texture<uchar2, 2, cudaReadModeNormalizedFloat> bytes;
texture<short, cudaTextureType1D> shorts, unbound;
texture<float, 2> plane(0, cudaFilterModePoint, cudaAddressModeBorder);
enum { W = 96, H = 60 };

__global__ void look(cudaTextureObject_t t, float x, float y, float *out) { *out = tex2D<float>(t, x, y); }
__device__ float second_of(texture<int2> t, int i) { return tex1Dfetch(t, i).y; }
__global__ void refer(float *out)
{
    const float2 both = tex2D(bytes, 1.f, .5f);
    out[0] = second_of(pairs, 1), out[1] = tex1Dfetch(pairs, 2).x, out[2] = tex1Dfetch(pairs, -1).x, out[3] = both.x, out[4] = both.y;
    out[5] = tex1D(shorts, 7.f), out[6] = tex1Dfetch(unbound, 0);
}
__global__ void shift(float *out, int pitch)
{
    const int x = threadIdx.x, y = blockIdx.x;
    out[y * pitch + x] = tex2D(plane, x + .5f, y + 1.5f) + 1;
}

int failures;
void check(const char *what, float got, float wanted) { if (got != wanted) failures++, printf("%s: %.9g, not %.9g\n", what, got, wanted); }
template <class T> cudaArray_t array_of(const T *texels, int width, int height, cudaChannelFormatDesc format = cudaCreateChannelDesc<T>())
{
    cudaArray_t array;
    cudaMallocArray(&array, &format, width, height);
    cudaMemcpyToArray(array, 0, 0, texels, sizeof(T) * width * (height ? height : 1), cudaMemcpyHostToDevice);
    return array;
}

int main()
{
    float *out, got[7];
    cudaMalloc(&out, sizeof got);
    const auto at = [&](cudaTextureObject_t t, float x, float y) {
        look<<<1, 1>>>(t, x, y, out);
        return cudaMemcpy(got, out, sizeof *got, cudaMemcpyDeviceToHost), *got;
    };
    const float texels[] = {1, 2, 3, 4, 11, 12, 13, 14, 21, 22, 23, 24};
    cudaArray_t image = array_of(texels, 4, 3);
    enum { WRAP, CLAMP, MIRROR, BORDER };
    const struct { const char *what; int address, filter, unit; float x, y, wanted; } rows[] = {
        {"point", CLAMP, 0, 0, 2.99f, 1, 13}, {"clamp", CLAMP, 0, 0, -1e30f, 3, 21}, {"no number", CLAMP, 0, 0, NAN, 1, 11},
        {"wrap needs unit coordinates", WRAP, 0, 0, 5, 0, 4}, {"border", BORDER, 0, 0, -.01f, 0, -8},
        {"wrap", WRAP, 0, 1, -.125f, 1.5f, 14}, {"mirror", MIRROR, 0, 1, 1.125f, -.1f, 4}, {"a texel's centre", CLAMP, 1, 0, 1.5f, 2.5f, 22},
        {"bilinear", CLAMP, 1, 0, 1.75f, 1, 7.25f}, {"8 bits, down", CLAMP, 1, 0, .5f + 1.4f / 256, .5f, 1 + 1.f / 256},
        {"8 bits, up", CLAMP, 1, 0, .5f + 1.6f / 256, .5f, 1 + 2.f / 256}, {"linear with the border", BORDER, 1, 0, 4, .5f, -2},
        {"linear around the edge", WRAP, 1, 1, 0, .5f, 12.5f}, {"linear at a mirror", MIRROR, 1, 1, 1, .5f, 14}};
    for (const auto &r : rows) check(r.what, at(make(image, r.address, r.filter, r.unit, 0), r.x, r.y), r.wanted);
    const unsigned short halves[] = {0xc100, 0x0001};
    const cudaTextureObject_t half = make(array_of(halves, 2, 1, cudaCreateChannelDescHalf()), CLAMP, 0, 0, 0), none = 0;
    check("half", at(half, 0, 0), -2.5f), check("the least half", at(half, 1, 0), 0x1p-24f), check("tests", half && !none && half != none && none == 0, 1);
    const signed char signs[] = {-128, 127};
    check("signed unit values", at(make(array_of(signs, 2, 1), CLAMP, 1, 0, 1), .75f, 0), -.5f);

    const float column[] = {7, 8};
    cudaMemcpy2DToArray(image, 2 * sizeof(float), 1, column, sizeof(float), sizeof(float), 2, cudaMemcpyHostToDevice);
    cudaMemcpy2DFromArray(got, 2 * sizeof(float), image, sizeof(float), 1, 2 * sizeof(float), 2, cudaMemcpyDeviceToHost);
    check("copies", got[0] * 1000000 + got[1] * 10000 + got[2] * 100 + got[3], 12072208);

    const int numbers[] = {1, 2, 3, -4, 5, 6};
    const uchar2 colours[] = {{0, 255}, {255, 255}};
    const short few[] = {1, -300};
    int *linear;
    cudaMalloc(&linear, sizeof numbers);
    cudaMemcpy(linear, numbers, sizeof numbers, cudaMemcpyHostToDevice);
    cudaBindTexture(0, pairs, linear, 4 * sizeof(int));
    cudaBindTextureToArray(bytes, array_of(colours, 2, 1));
    cudaBindTextureToArray(shorts, array_of(few, 2, 0));
    cudaBindTexture(0, unbound, linear), cudaUnbindTexture(unbound);
    bytes.filterMode = cudaFilterModeLinear;  // counts, although it is bound
    refer<<<1, 1>>>(out);
    cudaMemcpy(got, out, sizeof got, cudaMemcpyDeviceToHost);
    const float wanted[] = {-4, 0, 0, .5f, 1, -300, 0};
    for (int i = 0; i < 7; i++) check("references", got[i], wanted[i]);

    // Each step moves the rows up and adds 1, so row y ends as H - y if the border has reached it, and else as 4.
    static float rows_of[H][W];
    float *sides[2];
    size_t pitch;
    for (float *&side : sides) cudaMallocPitch(&side, &pitch, sizeof *rows_of, H), cudaMemset(side, 0, pitch * H);
    for (int step = 0; step < 4; step++) {
        cudaBindTexture2D(0, plane, sides[step % 2], W, H, pitch);
        shift<<<H, W>>>(sides[1 - step % 2], pitch / sizeof(float));
    }
    cudaMemcpy2D(rows_of, sizeof *rows_of, sides[0], pitch, sizeof *rows_of, H, cudaMemcpyDeviceToHost);
    for (int i = 0; i < W * H; i++) check("steps", rows_of[i / W][i % W], H - i / W < 4 ? H - i / W : 4);
    check("the last error", cudaGetLastError(), 0);

    check("a filter on integers", !make(array_of(signs, 2, 1), CLAMP, 1, 0, 0), 1);
    check("too many rows", cudaBindTexture2D(0, plane, sides[0], W, H + 1, pitch), cudaErrorInvalidValue);
    check("the host's memory", cudaBindTexture(0, pairs, numbers), cudaErrorInvalidValue);
    check("a copy past a row", cudaMemcpy2DToArray(image, 4, 0, texels, 16, 16, 1, cudaMemcpyHostToDevice), cudaErrorInvalidValue);
    check("freeing", cudaFreeArray(image), 0);
    printf("%d failures\n", failures);
}
"""

# A ray tracer's own names, beside an object that lies in the device's memory.
OWN_NAMES = r"""#include <hip/hip_runtime.h>
struct texture { hipTextureObject_t object; };
const int tex2D = 2;
__global__ void k(const texture *t, int *out) { *out = tex1Dfetch<int>(t->object, tex2D); }
int main()
{
    int numbers[] = {5, 6, 7}, *linear;
    texture here, *there;
    hipMalloc(&linear, sizeof numbers), hipMalloc(&there, sizeof here);
    hipMemcpy(linear, numbers, sizeof numbers, hipMemcpyHostToDevice);
    hipResourceDesc resource = {hipResourceTypeLinear};
    resource.res.linear = {linear, hipCreateChannelDesc<int>(), sizeof numbers};
    hipTextureDesc how = {};
    hipCreateTextureObject(&here.object, &resource, &how, nullptr);
    hipMemcpy(there, &here, sizeof here, hipMemcpyHostToDevice);
    k<<<1, 1>>>(there, linear);
    hipMemcpy(numbers, linear, sizeof(int), hipMemcpyDeviceToHost);
    printf("%d\n", *numbers);
}
"""


@case
def textures_give_the_documented_values(world: World) -> None:
    """Objects and references, on cores, on a GPU and on three members."""
    equal(start(world, world.binary, "cc", world.file("textures.cu", PROGRAM), world.file("maker.c", MAKER)).stderr, "", "the build's messages")
    first, _ = lenders(world, 4)
    trace = world.path("trace")
    for env in ({}, fake() | {"MYCEL_ON": "gpu", "MYCEL_FAKE_TRACE": trace}, {"MYCEL_ON": "mesh", "MYCEL_HOME": first.home, "MYCEL_SPREAD": "3"}):
        ran = start(world, "./a.out", **env)
        equal(ran.stdout, "0 failures\n", f"the output with {env}")
        equal(ran.stderr.count("mycel: "), 4, f"the refusals in: {ran.stderr}")
    with open(trace, encoding="utf-8") as calls:
        expect(calls.read().count(" launch ") >= 22, "each launch ran on the GPU")


@case
def a_program_keeps_its_own_texture(world: World) -> None:
    """Other kinds of textures are refused by their names."""
    start(world, world.binary, "cc", world.file("own.hip", OWN_NAMES))
    equal(start(world, "./a.out").stdout, "7\n", "the output")
    start(world, world.binary, "cc", "-c", world.file("variables.cu", "float *cudaArray, *cudaPos;\nint cudaExtent, cudaMemoryType;\ncudaArray_t array;"))
    source = "texture<float, 3> volume;\n__global__ void k(cudaTextureObject_t t, float *x) { *x = tex3D<float>(t, 0, 0, 0); surf2Dwrite(1, 0, 0, 0); }"
    said = start(world, world.binary, "cc", "-c", world.file("other.cu", source), status=1).stderr
    expect(all(name in said for name in ("3D, layered and cubemap", "only tex1Dfetch, tex1D and tex2D", "'surf2Dwrite'")), said)
    expect(not os.path.exists(world.path("other.o")), "an object of a file that doesn't compile")
