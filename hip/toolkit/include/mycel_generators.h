// Generators of random numbers in one dialect, over libmycel's calls. curand.h and hiprand/hiprand.h define
// MYCEL_RAND(name) and MYCEL_NAMED(name), and include it. C and C++.
#pragma GCC system_header

#include "library_types.h"
#include "mycel_library_calls.h"
#include "mycel_tools.h"

typedef struct mycel_generator *MYCEL_RAND(Generator_t);
typedef enum MYCEL_RAND(Status) {
    MYCEL_NAMED(STATUS_SUCCESS), MYCEL_NAMED(STATUS_VERSION_MISMATCH) = 100, MYCEL_NAMED(STATUS_NOT_INITIALIZED),
    MYCEL_NAMED(STATUS_ALLOCATION_FAILED), MYCEL_NAMED(STATUS_TYPE_ERROR), MYCEL_NAMED(STATUS_OUT_OF_RANGE),
    MYCEL_NAMED(STATUS_LENGTH_NOT_MULTIPLE), MYCEL_NAMED(STATUS_DOUBLE_PRECISION_REQUIRED),
    MYCEL_NAMED(STATUS_LAUNCH_FAILURE) = 201, MYCEL_NAMED(STATUS_PREEXISTING_FAILURE),
    MYCEL_NAMED(STATUS_INITIALIZATION_FAILED), MYCEL_NAMED(STATUS_ARCH_MISMATCH), MYCEL_NAMED(STATUS_INTERNAL_ERROR) = 999
} MYCEL_RAND(Status_t);
typedef enum MYCEL_RAND(RngType) {
    MYCEL_NAMED(RNG_TEST), MYCEL_NAMED(RNG_PSEUDO_DEFAULT) = 100, MYCEL_NAMED(RNG_PSEUDO_XORWOW),
    MYCEL_NAMED(RNG_PSEUDO_MRG32K3A) = 121, MYCEL_NAMED(RNG_PSEUDO_MTGP32) = 141, MYCEL_NAMED(RNG_PSEUDO_MT19937),
    MYCEL_NAMED(RNG_PSEUDO_PHILOX4_32_10) = 161, MYCEL_NAMED(RNG_QUASI_DEFAULT) = 200, MYCEL_NAMED(RNG_QUASI_SOBOL32),
    MYCEL_NAMED(RNG_QUASI_SCRAMBLED_SOBOL32), MYCEL_NAMED(RNG_QUASI_SOBOL64), MYCEL_NAMED(RNG_QUASI_SCRAMBLED_SOBOL64)
} MYCEL_RAND(RngType_t);
typedef enum MYCEL_RAND(Ordering) {
    MYCEL_NAMED(ORDERING_PSEUDO_BEST) = 100, MYCEL_NAMED(ORDERING_PSEUDO_DEFAULT), MYCEL_NAMED(ORDERING_PSEUDO_SEEDED),
    MYCEL_NAMED(ORDERING_PSEUDO_LEGACY), MYCEL_NAMED(ORDERING_PSEUDO_DYNAMIC), MYCEL_NAMED(ORDERING_QUASI_DEFAULT) = 201
} MYCEL_RAND(Ordering_t);

#define MYCEL_RAND_CALL(name, parameters, call) \
    static inline MYCEL_RAND(Status_t) MYCEL_RAND(name) parameters { return (MYCEL_RAND(Status_t))(call); }
#define MYCEL_RAND_PLAIN(name, T, distribution)                              \
    MYCEL_RAND_CALL(name, (struct mycel_generator *g, T *to, size_t count), \
                    mycel_generator_draw(g, __func__, distribution, sizeof(T), to, count, 0, 0))
#define MYCEL_RAND_SHAPED(name, T, distribution)                                                  \
    MYCEL_RAND_CALL(name, (struct mycel_generator *g, T *to, size_t count, T mean, T deviation), \
                    mycel_generator_draw(g, __func__, distribution, sizeof(T), to, count, mean, deviation))

MYCEL_RAND_CALL(CreateGenerator, (struct mycel_generator **g, MYCEL_RAND(RngType_t) type),
                (mycel_library_tools(MYCEL_TOOLS), mycel_generator_open(g, type, 0)))
MYCEL_RAND_CALL(CreateGeneratorHost, (struct mycel_generator **g, MYCEL_RAND(RngType_t) type),
                (mycel_library_tools(MYCEL_TOOLS), mycel_generator_open(g, type, 1)))
MYCEL_RAND_CALL(DestroyGenerator, (struct mycel_generator *g), mycel_generator_close(g))
MYCEL_RAND_CALL(SetPseudoRandomGeneratorSeed, (struct mycel_generator *g, unsigned long long seed), mycel_generator_seed(g, seed))
MYCEL_RAND_CALL(SetGeneratorOffset, (struct mycel_generator *g, unsigned long long offset), mycel_generator_offset(g, offset))
MYCEL_RAND_CALL(SetGeneratorOrdering, (struct mycel_generator *g, MYCEL_RAND(Ordering_t) order), mycel_generator_order(g, order))
MYCEL_RAND_CALL(SetStream, (struct mycel_generator *g, struct mycel_stream *stream), g ? MYCEL_GENERATOR_OK : MYCEL_GENERATOR_NONE)
MYCEL_RAND_CALL(GenerateSeeds, (struct mycel_generator *g), g ? MYCEL_GENERATOR_OK : MYCEL_GENERATOR_NONE)
MYCEL_RAND_CALL(GetVersion, (int *version), (*version = 10300, MYCEL_GENERATOR_OK))
MYCEL_RAND_PLAIN(Generate, unsigned, MYCEL_BITS)
MYCEL_RAND_PLAIN(GenerateUniform, float, MYCEL_UNIFORM)
MYCEL_RAND_PLAIN(GenerateUniformDouble, double, MYCEL_UNIFORM)
MYCEL_RAND_SHAPED(GenerateNormal, float, MYCEL_NORMAL_NUMBERS)
MYCEL_RAND_SHAPED(GenerateNormalDouble, double, MYCEL_NORMAL_NUMBERS)
MYCEL_RAND_SHAPED(GenerateLogNormal, float, MYCEL_LOG_NORMAL)
MYCEL_RAND_SHAPED(GenerateLogNormalDouble, double, MYCEL_LOG_NORMAL)

#undef MYCEL_RAND
#undef MYCEL_NAMED
