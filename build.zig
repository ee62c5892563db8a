//! Builds mycel with nothing but Zig and Debian's libraries. The layers stand in build/layers.zig.
//!
//!   zig build                      zig-out/bin/mycel and what `mycel sim|bench` call, zig-out/lib/mycel (ReleaseFast unless -Ddebug)
//!   zig build tour                 the same without the GPUs' images, the simulator and the benchmarks, for ./quickstart
//!   zig build -Dllm=false          the runtime alone, for developers: without llm/, the simulator and the benchmarks
//!   zig build program              bin/mycel alone, without symbols, as `pip install` builds it
//!   zig build run -- ARGS          builds and runs it
//!   zig build test [-Donly=NAME]   unit tests, tests/unit/MODULE/*.c (NAME: MODULE or MODULE/FILE); -Dtier=main|gate|deep: a part of them
//!   zig build images               the GPUs' images into zig-out/images
//!   zig build aarch64 -Daarch64=D  those of kernels, sums and training as an aarch64 machine runs them (qemu-user); all with MYCEL_FULL=1
//!   zig build asan|tsan            the same tests under ASan+UBSan (clang) or TSan (Zig)
//!   zig build asan-program         the whole program under ASan+UBSan, zig-out/tests/mycel-asan
//!   zig build tsan-program         the same under TSan, zig-out/tests/mycel-tsan
//!   zig build coverage             unit tests, and zig-out/tests/mycel-coverage, counting lines (tests/coverage.py)
//!   zig build fuzz                 libFuzzer targets into zig-out/fuzz (clang), tests/fuzz/*.c
//!   zig build corpus               those with a corpus as plain programs that replay it, zig-out/corpus
//!   zig build hostile              the attacker of the end-to-end tests, zig-out/tests/hostile
//!   zig build test:device          what needs a GPU: tests/device (skipped aloud where there is none)
//!   zig build test-device          only builds that program, zig-out/tests/test-device
//!   zig build device               a folder for any Linux that checks and measures mycel on a GPU, zig-out/device
//!   zig build fake                 the library that plays a GPU's driver (tests/fake), zig-out/tests/libfakegpu.so
//!   zig build deb                  the Debian package, zig-out/mycel_VERSION_ARCH.deb
//!   zig build portable             mycel for any Linux, zig-out/portable
//!   zig build image                the same as a container image, zig-out/image
//!   zig build release              source and binary as tarballs with their checksums, zig-out/release
//!   zig build compile-commands     compile_commands.json, for editors
//!   zig build sim bench tidy fmt   simulator seeds, benchmarks, style as a test, formatting check
const std = @import("std");
const layers = @import("build/layers.zig");
const clang = @import("build/clang.zig");
const client = @import("build/client.zig");
const compile_commands = @import("build/compile_commands.zig");
const device = @import("build/device.zig");
const fake = @import("build/fake.zig");
const gpu = @import("build/gpu.zig");
const jobs = @import("build/jobs.zig");
const page = @import("build/page.zig");
const sandbox_runner = @import("build/runner.zig");
const toolkit = @import("build/toolkit.zig");
const portable = @import("build/portable.zig");
const sources = @import("build/sources.zig");
const system = @import("build/system.zig");
const unit_tests = @import("build/unit_tests.zig");
const version = @import("build/version.zig");

pub const Context = struct {
    b: *std.Build,
    target: std.Build.ResolvedTarget,
    optimize: std.builtin.OptimizeMode,
    tsan: bool = false,
    /// False: the runtime alone.
    llm: bool = true,
    /// Of the tour's llm/hip on a processor without AVX-512: where another one would run those kernels, AVX2's stand in.
    without_avx512: bool = false,
    suite: []const u8 = "unit",
    tiers: []const unit_tests.Tier = unit_tests.all_tiers,
    /// Another architecture's libraries, and who runs its programs.
    sysroot: ?std.Build.LazyPath = null,
    /// Its libraries are linked in, also those that are otherwise opened when they are needed (core/library.h).
    whole: bool = false,
    runner: []const []const u8 = &.{},
    images: std.Build.LazyPath,
    page: std.Build.LazyPath,
    fake_driver: std.Build.LazyPath,
    /// Programs take the sources that libmycel has from it. Null: the modules compile those, too.
    libmycel: ?client.Linkage = null,
    libraries: std.StringHashMapUnmanaged(*std.Build.Step.Compile) = .empty,

    fn library(c: *Context, module: layers.Module) *std.Build.Step.Compile {
        if (c.libraries.get(module.name)) |found| return found;
        const b = c.b;
        const root = c.moduleOf(module);
        const files = if (c.libmycel == null) sources.plainFilesOf(b, module) else client.filesOutside(b, module);
        sources.addFiles(b, root, module, files, if (module.light) c.lightFlags() else c.flags(), c.optimize != .Debug and !(c.tsan and sources.full(b)));
        if (module.images) root.addObjectFile(c.images);
        if (module.helpers and c.libmycel == null) root.addObjectFile(gpu.helpers(b, c.target.result.cpu.arch));
        if (module.page) root.addObjectFile(c.page);
        if (module.toolkit) root.addObjectFile(toolkit.object(b, c.target.result.cpu.arch));
        if (module.runner) root.addObjectFile(sandbox_runner.object(b, c.target));
        if (c.without_avx512) {
            root.addCMacro("cpu_kernels_avx512", "cpu_kernels_avx2");
            root.addCMacro("answer_vnni", "answer_avx2");
            root.addCMacro("int8_multiply_avx512", "int8_multiply_avx2");
            root.addCMacro("int8_multiply_vnni", "int8_multiply_avx2");
        }
        for (sources.filesOf(b, module)) |file| {
            const isa = sources.isaOf(file) orelse continue;
            if (isa.arch != c.target.result.cpu.arch) continue;
            if (c.without_avx512 and std.Target.x86.featureSetHas(isa.features, .avx512f)) continue;
            var query = c.target.query;
            query.cpu_features_add = isa.features;
            const wide = b.resolveTargetQuery(query);
            const part = c.moduleFor(module, wide);
            part.addCSourceFile(.{ .file = b.path(file), .flags = c.flags() });
            root.addObject(b.addObject(.{ .name = sources.stampedName(b, module, file), .root_module = part }));
        }
        const flat = std.mem.replaceOwned(u8, b.allocator, module.name, "/", "-") catch @panic("OOM");
        const lib = b.addLibrary(.{ .name = flat, .linkage = .static, .root_module = root });
        c.libraries.put(b.allocator, module.name, lib) catch @panic("OOM");
        return lib;
    }

    /// The usual build has only the names of functions for backtraces. Variables take a fifth of the time to compile, and
    /// lines a twelfth.
    pub fn flags(c: *Context) []const []const u8 {
        return switch (c.optimize) {
            .Debug => &layers.flags,
            .ReleaseFast => &(layers.flags ++ .{"-g0"}),
            else => &(layers.flags ++ .{"-gline-tables-only"}),
        };
    }

    fn lightFlags(c: *Context) []const []const u8 {
        return if (c.optimize == .ReleaseFast) &(layers.flags ++ .{ "-g0", "-Os" }) else c.flags();
    }

    /// Tests of a module that computes little take longer to optimise than to run.
    fn testFlags(c: *Context, module: layers.Module) []const []const u8 {
        return if (module.light and c.optimize == .ReleaseFast) &(layers.flags ++ .{ "-g0", "-O0" }) else c.flags();
    }

    fn moduleOf(c: *Context, module: layers.Module) *std.Build.Module {
        return c.moduleFor(module, c.target);
    }

    pub fn moduleFor(c: *Context, module: layers.Module, target: std.Build.ResolvedTarget) *std.Build.Module {
        const root = c.b.createModule(.{
            .target = target,
            .optimize = if (c.tsan and module.light) .Debug else c.optimize,
            .link_libc = true,
            .pic = true,  // the program is position-independent: the system may load it anywhere
            .sanitize_thread = c.tsan,
            .sanitize_c = if (c.optimize == .Debug) .full else .off,
        });
        root.addIncludePath(sources.headersOf(c.b, module));
        if (c.sysroot) |other| {
            root.addAfterIncludePath(other.path(c.b, "usr/include"));
            root.addLibraryPath(other.path(c.b, c.b.fmt("usr/lib/{s}-linux-gnu", .{@tagName(target.result.cpu.arch)})));
            return root;
        }
        // Where no C compiler is installed Zig brings libc's headers itself and doesn't look among the system's.
        root.addAfterIncludePath(.{ .cwd_relative = "/usr/include" });
        root.addAfterIncludePath(.{ .cwd_relative = c.b.fmt("/usr/include/{s}-linux-gnu", .{@tagName(target.result.cpu.arch)}) });
        return root;
    }

    /// Links `root` with the libraries named and those of everything below them.
    fn linkWith(c: *Context, root: *std.Build.Module, names: []const []const u8) void {
        const needed = sources.closure(names);
        var i: usize = layers.modules.len;
        while (i > 0) {
            i -= 1;
            if (!needed[i]) continue;
            root.linkLibrary(c.library(layers.modules[i]));
            for (layers.modules[i].libs) |lib| c.linkLibrary(root, lib);
        }
    }

    /// Debian's libncursesw.so is a linker script that names -ltinfo, and where no C compiler is installed Zig gives its
    /// linker no folder to find that in. So the library itself is named.
    fn linkLibrary(c: *Context, root: *std.Build.Module, name: []const u8) void {
        if (c.sysroot != null) return linkSystem(root, name);
        if (std.mem.eql(u8, name, "ncursesw")) {
            if (system.sharedObject(c.b, name, name)) |path| return root.addObjectFile(.{ .cwd_relative = path });
        }
        linkSystem(root, system.linkName(c.b, name));
    }

    fn linkProgram(c: *Context, root: *std.Build.Module, program: layers.Module) void {
        root.linkLibrary(c.library(program));
        for (program.libs) |lib| linkSystem(root, lib);
    }

    fn executable(c: *Context, name: []const u8, root: *std.Build.Module) *std.Build.Step.Compile {
        const exe = c.b.addExecutable(.{ .name = name, .root_module = root });
        exe.pie = true;
        if (c.libmycel) |linkage| linkage.addTo(exe);
        return exe;
    }

    /// Makes `step` run the test programs of tests/unit/MODULE (sources.programsIn), each in a process of its own.
    fn unitTests(c: *Context, step: *std.Build.Step, only: ?[]const u8) void {
        const b = c.b;
        for (layers.modules ++ layers.programs) |module| {
            if (c.tsan and only == null and !module.threads) continue;
            if (!c.llm and sources.needsLlm(module)) continue;
            var shared = std.ArrayList(sources.Program).empty;
            for (sources.programsIn(b, b.fmt("tests/unit/{s}", .{module.name}))) |program| {
                if (!sources.chosen(b, only, module.name, program.name)) continue;
                if (!unit_tests.isInTiers(b, c.tiers, module.name, program.name)) continue;
                if (sources.leftOut(b, step, c.suite, module.name, program.name)) continue;
                if (unit_tests.needsOwnExecutable(b, program)) c.runTests(step, module, &.{program}) else shared.append(b.allocator, program) catch @panic("OOM");
            }
            if (shared.items.len > 0) c.runTests(step, module, shared.items);
        }
    }

    /// Links the programs into one executable (build/unit_tests.zig), and makes `step` run each.
    fn runTests(c: *Context, step: *std.Build.Step, module: layers.Module, programs: []const sources.Program) void {
        const b = c.b;
        const sees = std.mem.concat(b.allocator, []const u8, &.{ &.{ module.name, "bench/sim" }, module.sees }) catch @panic("OOM");
        const root = c.moduleOf(.{ .name = b.fmt("tests/unit/{s}", .{module.name}), .sees = sees, .light = module.light });
        root.addIncludePath(b.path("tests"));
        unit_tests.addSources(b, root, programs, c.testFlags(module));
        for (layers.programs) |program| {
            if (std.mem.eql(u8, program.name, module.name)) c.linkProgram(root, program);
        }
        c.linkWith(root, sees);
        linkSystem(root, "cmocka");
        const exe = c.executable(b.fmt("{s}-{s}", .{ std.fs.path.basename(module.name), if (programs.len == 1) programs[0].name else "tests" }), root);
        for (programs) |program| {
            const run = b.addSystemCommand(&.{ "tests/run-unit", c.suite, module.name, program.name });
            run.addArtifactArg(exe);
            run.addFileArg(c.fake_driver);
            run.addArgs(c.runner);
            step.dependOn(&sources.asTest(b, run).step);
        }
    }
};

pub fn linkSystem(root: *std.Build.Module, name: []const u8) void {
    root.linkSystemLibrary(name, .{ .use_pkg_config = .no });
}

pub fn build(b: *std.Build) void {
    const debug = b.option(bool, "debug", "Debug build with UBSan (default: ReleaseFast)") orelse false;
    const only = b.option([]const u8, "only", "Run the tests, or build the fuzzers, of this module only, or the tests of MODULE/FILE");
    const llm = b.option(bool, "llm", "False: the runtime alone, without the language-model application") orelse true;
    const tiers = b.option([]const unit_tests.Tier, "tier", "Run only the unit tests of this tier (tests/unit/long.txt); may be repeated") orelse unit_tests.all_tiers;
    // The baseline machine: kernels for wider vectors are separate files, picked at start.
    const target = b.resolveTargetQuery(.{ .cpu_model = .baseline });
    const image_files = gpu.folder(b, .model);
    const images = gpu.object(b, if (llm) image_files else gpu.folder(b, .probe), target.result.cpu.arch);
    const place = b.addInstallDirectory(.{ .source_dir = image_files, .install_dir = .prefix, .install_subdir = "images" });
    b.step("images", "The GPUs' images into zig-out/images").dependOn(&place.step);
    const live_page = page.object(b, target.result.cpu.arch);
    const fake_driver = fake.library(b, target, image_files);
    const place_fake = b.addInstallFile(fake_driver, "tests/libfakegpu.so");
    b.step("fake", "The library that plays a GPU's driver, into zig-out/tests").dependOn(&place_fake.step);
    var c = Context{ .b = b, .target = target, .images = images, .page = live_page, .fake_driver = fake_driver, .llm = llm, .optimize = if (debug) .Debug else .ReleaseFast };
    const libmycel = client.libraries(&c, false);
    if (!debug) c.libmycel = .of(b, libmycel);
    c.tiers = tiers;

    const exe = if (only == null) mycel(&c, false) else null;
    if (exe) |e| {
        const tour = b.step("tour", "What the tour of ./quickstart needs on a machine without a GPU");
        installProgram(b, b.getInstallStep(), e);
        installProgram(b, tour, tourProgram(&c));
        client.install(b, libmycel, &.{ b.getInstallStep(), tour });
        const bench = mycelBench(&c, false);
        if (llm) b.getInstallStep().dependOn(&b.addInstallArtifact(bench, .{ .dest_dir = .{ .override = .{ .custom = "lib/mycel" } } }).step);
        const run = b.addRunArtifact(e);
        if (b.args) |args| run.addArgs(args);
        b.step("run", "Run mycel").dependOn(&run.step);
        const package = b.addSystemCommand(&.{"build/package/deb.sh"});
        package.setCwd(b.path("."));
        const lean = b.addWriteFiles(); // both programs, without symbols, as they lie beside each other
        const alone = mycel(&c, true);
        b.step("program", "bin/mycel alone, without symbols").dependOn(&b.addInstallArtifact(alone, .{}).step);
        const stripped = lean.addCopyFile(alone.getEmittedBin(), "bin/mycel");
        _ = lean.addCopyFile(mycelBench(&c, true).getEmittedBin(), "lib/mycel/mycel-bench");
        client.copyInto(&c, &.{lean});
        package.addFileArg(stripped);
        package.addArg("zig-out");
        package.has_side_effects = true;
        b.step("deb", "The Debian package into zig-out").dependOn(&package.step);
        const anywhere = portable.steps(b, image_files);
        const release = b.addSystemCommand(&.{"build/package/release.sh"});
        release.setCwd(b.path("."));
        release.addFileArg(stripped);
        release.addArgs(&.{ "zig-out/release", "zig-out/portable" });
        release.step.dependOn(anywhere);
        release.has_side_effects = true;
        b.step("release", "Source and programs as tarballs, with checksums, into zig-out/release").dependOn(&release.step);
        runStep(b, bench, "bench", "Benchmarks beside their peers", &.{"bench"}, &.{"all"});
        runStep(b, bench, "sim", "Simulator: 200 seeds with faults", &.{"sim"}, &.{ "--nodes", "7", "--rounds", "20", "--faults", "all", "--seeds", "200" });
    }

    const tests = b.step("test", "Unit tests");
    c.unitTests(tests, only);
    sources.needTests(b, tests, only);
    for ([_][]const u8{ "build/units.zig", "build/only.zig" }) |file| {
        const own = b.addTest(.{ .root_module = b.createModule(.{ .root_source_file = b.path(file), .target = b.graph.host }) });
        if (only == null and unit_tests.hasTier(tiers, .gate)) tests.dependOn(&b.addRunArtifact(own).step);
    }

    var t = Context{ .b = b, .target = target, .images = images, .page = live_page, .fake_driver = fake_driver, .optimize = .ReleaseSafe, .tsan = true, .suite = "tsan" };
    const tsan = b.step("tsan", "Unit tests under ThreadSanitizer");
    t.unitTests(tsan, only);
    sources.needTests(b, tsan, only);
    const raced = programOf(&t, "mycel-tsan", mainOf(&c), false);
    raced.root_module.addCSourceFile(.{ .file = b.path("tests/sanitized_program.c"), .flags = t.flags() });
    raced.root_module.addIncludePath(b.path("tests"));
    b.step("tsan-program", "The program with ThreadSanitizer, into zig-out/tests").dependOn(&b.addInstallFile(raced.getEmittedBin(), "tests/mycel-tsan").step);

    if (hostile(&c)) |program| {
        const install = b.addInstallArtifact(program, .{ .dest_dir = .{ .override = .{ .custom = "tests" } } });
        b.step("hostile", "The attacker of tests/e2e/peers/cases_attacks.py, into zig-out/tests").dependOn(&install.step);
    }

    device.steps(b, deviceTests(&c));
    gpuCounts(&c);

    if (b.option([]const u8, "aarch64", "Folder with Debian's arm64 libraries (build/setup.sh), for zig build aarch64")) |sysroot|
        aarch64(b, b.step("aarch64", "Kernels, sums and training on aarch64, by qemu-user"), sysroot, sources.full(b), only);

    const held = clang.Held{ .images = images, .helpers = gpu.helpers(b, target.result.cpu.arch), .page = live_page, .runner = sandbox_runner.object(b, target), .toolkit = toolkit.object(b, target.result.cpu.arch) };
    clang.tests(b, b.step("asan", "Unit tests under ASan and UBSan"), .asan, only, tiers, held, fake_driver);
    clang.wholeProgram(b, b.step("asan-program", "The program with ASan and UBSan, into zig-out/tests"), .asan, mainOf(&c), held);
    const coverage = b.step("coverage", "Unit tests and the program, counting the lines that they run (tests/coverage.py)");
    clang.tests(b, coverage, .coverage, only, tiers, held, fake_driver);
    if (only == null) clang.wholeProgram(b, coverage, .coverage, mainOf(&c), held);
    clang.fuzzers(b, b.step("fuzz", "Build the fuzzers into zig-out/fuzz"), only, held);

    corpusPrograms(&c, b.step("corpus", "Build the programs that replay the fuzzers' corpora into zig-out/corpus"));

    compile_commands.step(b);
    sources.listUnits(b, b.step("units", "Print the paths of the product's units of compilation (tests/other-headers)"));

    const tidy = b.addSystemCommand(&.{ "python3", "build/style/tidy.py" });
    tidy.setCwd(b.path("."));
    tidy.has_side_effects = true;
    b.step("tidy", "Style as a test").dependOn(&tidy.step);
    const fmt = b.addSystemCommand(&.{ "python3", "build/style/tidy.py", "--format" });
    fmt.setCwd(b.path("."));
    fmt.has_side_effects = true;
    b.step("fmt", "Check the formatting").dependOn(&fmt.step);

    if (b.option(usize, "jobs", "The number of cores to keep busy (zig.sh)")) |count| jobs.limit(b, count);
}

/// Makes `step` install bin/mycel with its manual pages and completions.
fn installProgram(b: *std.Build, step: *std.Build.Step, exe: *std.Build.Step.Compile) void {
    step.dependOn(&b.addInstallArtifact(exe, .{}).step);
    const manual = b.addSystemCommand(&.{"build/package/manual.sh"});
    for ([_][]const u8{ "manual.sh", "mycel.desktop", "mycel.svg" }) |file| manual.addFileInput(b.path(b.fmt("build/package/{s}", .{file})));
    manual.addArtifactArg(exe);
    step.dependOn(&b.addInstallDirectory(.{ .source_dir = manual.addOutputDirectoryArg("manual"), .install_dir = .prefix, .install_subdir = "" }).step);
}

/// The tour's program. It shares the other modules with the whole one, so that the next build compiles only what this one
/// left out.
fn tourProgram(c: *const Context) *std.Build.Step.Compile {
    var tour = c.*;
    tour.images = gpu.object(c.b, null, c.target.result.cpu.arch);
    tour.libraries = c.libraries.clone(c.b.allocator) catch @panic("OOM");
    for ([_][]const u8{ "hip", "llm/hip" }) |name| _ = tour.libraries.remove(name);
    tour.without_avx512 = !c.b.graph.host.result.cpu.has(.x86, .avx512f);
    if (c.llm) _ = tour.library(layers.named("llm/hip"));
    tour.without_avx512 = false;
    return mycel(&tour, false);
}

/// Tests of kernels and sums, and the golden trajectory, as an aarch64 machine runs them; `full`: all tests of models.
fn aarch64(b: *std.Build, step: *std.Build.Step, sysroot: []const u8, full: bool, only: ?[]const u8) void {
    const target = b.resolveTargetQuery(.{ .cpu_arch = .aarch64, .os_tag = .linux, .abi = .gnu, .cpu_model = .baseline, .glibc_version = .{ .major = 2, .minor = 36, .patch = 0 } });
    const image_files = gpu.folder(b, .model);
    var c = Context{
        .b = b,
        .target = target,
        .optimize = .ReleaseFast,
        .suite = "aarch64",
        .sysroot = .{ .cwd_relative = sysroot },
        .runner = &.{ "qemu-aarch64", "-L", sysroot },
        .images = gpu.object(b, image_files, .aarch64),
        .page = page.object(b, .aarch64),
        .fake_driver = fake.library(b, target, image_files),
    };
    sources.needTests(b, step, only);
    if (only != null) return c.unitTests(step, only);
    for ([_][]const u8{ "hip", "llm/hip", "hip/user/device", "hip/user/random", "gossip/reduce/exchange", "gossip/reduce/exchange_exact", "gossip/reduce/float_pack", "gossip/reduce/sum" }) |name| c.unitTests(step, name);
    for (if (full) &[_][]const u8{"llm/model"} else &[_][]const u8{ "llm/model/golden", "llm/model/forward" }) |name| c.unitTests(step, name);
}

fn runStep(b: *std.Build, exe: *std.Build.Step.Compile, name: []const u8, about: []const u8, verb: []const []const u8, unless_given: []const []const u8) void {
    const run = b.addRunArtifact(exe);
    run.addArgs(verb);
    run.addArgs(b.args orelse unless_given);
    run.has_side_effects = true;
    b.step(name, about).dependOn(&run.step);
}

/// tests/device: the kernel tests of tests/unit/llm/hip and the golden trajectory again, on a real GPU.
pub fn deviceTests(c: *Context) *std.Build.Step.Compile {
    const b = c.b;
    const view = layers.Module{ .name = "tests/device", .sees = &.{ "core", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model" } };
    const root = c.moduleOf(view);
    root.strip = c.whole;
    device.addSources(b, root);
    c.linkWith(root, view.sees);
    linkSystem(root, "cmocka");
    return c.executable("test-device", root);
}

/// bench/counts/gpu.c, run with the fake driver.
fn gpuCounts(c: *Context) void {
    const b = c.b;
    const view = layers.Module{ .name = "bench/counts", .sees = &.{ "core", "hip", "hip/math", "runs/train/update", "llm/hip", "llm/model" } };
    const root = c.moduleOf(view);
    root.addIncludePath(b.path("tests"));
    root.addCSourceFile(.{ .file = b.path("bench/counts/gpu.c"), .flags = c.flags() });
    root.addCSourceFile(.{ .file = sources.stampOfTests(b), .flags = c.flags() });
    c.linkWith(root, view.sees);
    const run = b.addRunArtifact(c.executable("gpu-counts", root));
    run.addFileArg(c.fake_driver);
    run.addArgs(b.args orelse &.{});
    run.has_side_effects = true;
    b.step("gpu-counts", "Instructions and loads of the GPU kernels (bench/counts/gpu.sh)").dependOn(&run.step);
}

/// Each fuzzer that has a corpus, with tests/corpus_main.c and the libraries of the usual build.
fn corpusPrograms(c: *Context, step: *std.Build.Step) void {
    const b = c.b;
    const flags = &(layers.flags ++ .{ "-g0", "-O0", "-Wno-missing-prototypes" });
    for (sources.cFiles(b, "tests/fuzz")) |file| {
        const name = std.fs.path.stem(file);
        if (!sources.exists(b, b.fmt("tests/fuzz/corpus/{s}", .{name}))) continue;
        const module = clang.fuzzed(b, file).?;
        const sees = std.mem.concat(b.allocator, []const u8, &.{ &.{module.name}, module.sees }) catch @panic("OOM");
        const root = c.moduleOf(.{ .name = "tests/fuzz", .sees = sees });
        root.addIncludePath(b.path("tests"));
        for ([_]std.Build.LazyPath{ b.path(b.fmt("tests/fuzz/{s}", .{file})), b.path("tests/corpus_main.c"), sources.stampOfTests(b) }) |source|
            root.addCSourceFile(.{ .file = source, .flags = flags });
        for (layers.programs) |program| {
            for (sees) |seen| if (std.mem.eql(u8, seen, program.name)) c.linkProgram(root, program);
        }
        c.linkWith(root, sees);
        step.dependOn(&b.addInstallArtifact(c.executable(name, root), .{ .dest_dir = .{ .override = .{ .custom = "corpus" } } }).step);
    }
}

/// tests/hostile: a peer that means harm, over the modules but not over the product's own links.
fn hostile(c: *Context) ?*std.Build.Step.Compile {
    const b = c.b;
    if (!sources.exists(b, "tests/hostile/main.c")) return null;
    const view = layers.Module{ .name = "tests/hostile", .sees = &.{ "core", "gossip", "mesh" } };
    const root = c.moduleOf(view);
    sources.addModule(b, root, view, c.flags(), false);
    root.addIncludePath(b.path("tests/hostile"));
    c.linkWith(root, view.sees);
    return c.executable("hostile", root);
}

/// A program over all modules that `sees` names and those below them. `strip`: without symbols.
fn programOf(c: *Context, name: []const u8, main: layers.Module, strip: bool) *std.Build.Step.Compile {
    const root = c.moduleOf(main);
    root.strip = strip;
    sources.addModule(c.b, root, main, c.flags(), false);
    for (layers.programs) |part| {
        for (main.sees) |seen| if (std.mem.eql(u8, seen, part.name)) c.linkProgram(root, part);
    }
    var below = std.ArrayList([]const u8).empty;
    for (main.sees) |seen| below.append(c.b.allocator, seen) catch @panic("OOM");
    for (layers.programs) |part| {
        for (main.sees) |seen| if (std.mem.eql(u8, seen, part.name)) below.appendSlice(c.b.allocator, part.sees) catch @panic("OOM");
    }
    c.linkWith(root, below.items);
    const exe = c.executable(name, root);
    if (c.whole) portable.whole(exe) else system.omitCompilerLibrary(exe);
    return exe;
}

const runtime_main_sees = [_][]const u8{ "core", "client", "node", "tools", "tools/lab" };
const main_sees = runtime_main_sees ++ [_][]const u8{"llm/tools"};
const runtime_main = layers.Module{ .name = "tools/main/runtime", .sees = &runtime_main_sees };

fn mainOf(c: *const Context) layers.Module {
    return if (c.llm) .{ .name = "tools/main", .sees = &main_sees } else runtime_main;
}

/// The command line with the daemon.
pub fn mycel(c: *Context, strip: bool) *std.Build.Step.Compile {
    const exe = programOf(c, "mycel", mainOf(c), strip);
    exe.root_module.addCSourceFile(.{ .file = version.commitSource(c.b), .flags = &.{"-g0"} });
    // For the libraries that `cluster up` brings to a machine.
    if (!c.whole) exe.root_module.addRPathSpecial("$ORIGIN/../lib/mycel/needed");
    return exe;
}

/// The simulator and the benchmarks: `mycel sim` and `mycel bench` become this program, which lies beside it.
pub fn mycelBench(c: *Context, strip: bool) *std.Build.Step.Compile {
    return programOf(c, "mycel-bench", .{ .name = "bench/main", .sees = &.{ "core", "bench/sim/peers", "bench" } }, strip);
}
