//! libmycel: client/, hip/arrays/ and hip/toolkit/ with what they use of other modules, as a shared and a static library that need libc and libm alone. All functions but those
//! of client/mycel.h get a prefix, so that they never meet a program's own names in the static one.
//! Our own programs link the static one, too, so that each source is compiled once.
const std = @import("std");
const build = @import("../build.zig");
const gpu = @import("gpu.zig");
const layers = @import("layers.zig");
const sources = @import("sources.zig");
const system = @import("system.zig");
const version = @import("version.zig");

// python/wheel_builder.py reads these names, too.
const own_folders = [_][]const u8{ "hip/arrays/common", "hip/arrays/cores", "hip/arrays/gpus", "hip/arrays/leader", "hip/arrays/queue", "hip/toolkit" }; // beside client/
const of_core = [_][]const u8{ "core/blake2b.c", "core/bytes.c", "core/check.c", "core/cpu.c", "core/error.c", "core/file.c", "core/pool.c" };
const of_sums = [_][]const u8{ "gossip/reduce/exact.c", "gossip/reduce/exchange_exact.c", "gossip/reduce/exchange_float.c", "gossip/reduce/exchange_vectors.c", "gossip/reduce/patch.c", "gossip/reduce/tiles.c" };
const of_kernels = [_][]const u8{ "hip/user/formats/box.c", "hip/user/formats/buffers.c", "hip/user/formats/bundle.c", "hip/user/formats/cache.c", "hip/user/cpu/cpu_image.c", "hip/user/formats/dependencies.c", "hip/user/formats/hit_program.c", "hip/user/cpu/interim.c", "hip/user/formats/launch.c", "hip/user/cpu/ordered_run.c", "hip/user/formats/printed.c", "hip/user/cpu/race_detector.c", "hip/user/formats/reach.c", "hip/user/formats/reach_piece.c", "hip/user/formats/reach_spans.c", "hip/user/formats/reach_strides.c", "hip/user/cpu/thread_races.c", "hip/gpu/driver.c", "hip/gpu/driver_library.c", "hip/gpu/driver_lifetime.c", "hip/gpu/gpu_blas.c", "hip/gpu/gpu_device.c", "hip/gpu/gpu_memory.c", "hip/gpu/gpu_module.c", "hip/gpu/gpu_stream.c", "hip/gpu/gpu_system.c", "hip/launcher/gpu_list.c", "hip/launcher/gpu_session.c", "sched/cgroup.c", "sched/rest.c", "sched/spare.c", "sched/spread.c", "sched/spread_ranges.c" };
const of_variables = [_][]const u8{ "kernel_cpu_adder", "kernel_cpu_tracer", "kernel_kind_names", "kernel_targets", "kernel_types" };

const whole_modules = [_][]const u8{"client"} ++ own_folders;
const single_files = of_core ++ of_sums ++ of_kernels;

const Libraries = struct { shared: *std.Build.Step.Compile, static: *std.Build.Step.Compile };

/// The static library for our own programs, with a linker script that resolves its names without the prefix.
pub const Linkage = struct {
    static: *std.Build.Step.Compile,
    aliases: std.Build.LazyPath,

    pub fn of(b: *std.Build, made: Libraries) Linkage {
        var script = std.ArrayList(u8).empty;
        const foreign = definedOutside(b);
        for (prefixedNames(b)) |name| {
            if (!foreign.contains(name)) script.print(b.allocator, "PROVIDE_HIDDEN({0s} = libmycel_{0s});\n", .{name}) catch @panic("OOM");
        }
        return .{ .static = made.static, .aliases = b.addWriteFiles().add("aliases.ld", script.items) };
    }

    pub fn addTo(linkage: Linkage, program: *std.Build.Step.Compile) void {
        program.root_module.linkLibrary(linkage.static);
        program.setLinkerScript(linkage.aliases);
    }
};

/// The module's sources for the baseline machine that libmycel doesn't have.
pub fn filesOutside(b: *std.Build, module: layers.Module) []const []const u8 {
    if (sources.contains(&whole_modules, module.name)) return &.{};
    var files = std.ArrayList([]const u8).empty;
    for (sources.plainFilesOf(b, module)) |file| {
        if (!sources.contains(&single_files, file)) files.append(b.allocator, file) catch @panic("OOM");
    }
    return files.items;
}

fn prefixedNames(b: *std.Build) []const []const u8 {
    var names = std.ArrayList([]const u8).empty;
    names.appendSlice(b.allocator, &(of_variables ++ .{"core_check_failed"})) catch @panic("OOM");
    for (whole_modules) |folder| for (sources.filesIn(b, folder, ".h")) |file| {
        if (!std.mem.eql(u8, file, "mycel.h")) addDeclared(b, b.fmt("{s}/{s}", .{ folder, file }), &names);
    };
    for (of_kernels) |file| addDeclared(b, b.fmt("{s}h", .{file[0 .. file.len - 1]}), &names);
    for ([_][]const u8{ "core/blake2b.h", "core/bytes.h", "core/cpu.h", "core/error.h", "core/pool.h", "gossip/reduce/exact.h", "gossip/reduce/exchange.h", "gossip/reduce/exchange_parts.h", "gossip/reduce/exchange_vectors.h", "gossip/reduce/patch.h", "gossip/reduce/tiles.h" }) |file| addDeclared(b, file, &names);
    return names.items;
}

/// The functions that libmycel lacks of the modules that it has in part. One header may declare both kinds.
fn definedOutside(b: *std.Build) std.StringHashMapUnmanaged(void) {
    var names = std.StringHashMapUnmanaged(void).empty;
    for (layers.runtime) |module| {
        const files = filesOutside(b, module);
        if (files.len == sources.plainFilesOf(b, module).len) continue;
        for (files) |file| {
            var lines = std.mem.splitScalar(u8, sources.textOf(b, file), '\n');
            while (lines.next()) |line| {
                const name = functionOf(line) orelse continue;
                if (std.mem.indexOf(u8, line, "static ") == null) names.put(b.allocator, name, {}) catch @panic("OOM");
            }
        }
    }
    return names;
}

pub fn libraries(c: *build.Context, strip: bool) Libraries {
    const b = c.b;
    var flags = std.ArrayList([]const u8).empty;
    flags.appendSlice(b.allocator, c.flags()) catch @panic("OOM");
    for (prefixedNames(b)) |name| flags.append(b.allocator, b.fmt("-D{0s}=libmycel_{0s}", .{name})) catch @panic("OOM");
    // The first number is the soname's. It stays 1 in every release, since functions are added and none is removed.
    const release = std.SemanticVersion.parse(version.text(b)) catch @panic("MYCEL_VERSION isn't MAJOR.MINOR.PATCH");
    const numbers = std.SemanticVersion{ .major = 1, .minor = 100 * release.major + release.minor, .patch = release.patch };
    const static = b.addLibrary(.{ .name = "mycel", .linkage = .static, .root_module = rootOf(c, flags.items, strip) });
    // Zig would compile each source again for a shared library, so that one is linked from the static one.
    const linked = c.moduleFor(layers.named("hip/toolkit"), c.target);
    linked.strip = strip;
    linked.linkLibrary(static);
    const shared = b.addLibrary(.{ .name = "mycel", .linkage = .dynamic, .version = numbers, .root_module = linked });
    for (whole_modules) |name| for (sources.filesOf(b, layers.named(name))) |file| keepExported(b, file, shared);
    shared.setVersionScript(b.path("client/libmycel.map"));
    if (!c.whole) system.omitCompilerLibrary(shared);
    return .{ .shared = shared, .static = static };
}

/// The same without symbols, for packages, beside the programs that lie in each of `folders`.
pub fn copyInto(c: *build.Context, folders: []const *std.Build.Step.WriteFile) void {
    const made = libraries(c, true);
    for (folders) |folder| {
        _ = folder.addCopyFile(made.shared.getEmittedBin(), "lib/libmycel.so.1");
        _ = folder.addCopyFile(made.static.getEmittedBin(), "lib/libmycel.a");
    }
}

/// Makes `steps` install lib/, include/mycel.h and pkg-config's file.
pub fn install(b: *std.Build, made: Libraries, steps: []const *std.Build.Step) void {
    const described = std.mem.replaceOwned(u8, b.allocator, sources.textOf(b, "build/package/mycel.pc"), "@VERSION@", version.text(b)) catch @panic("OOM");
    for ([_]*std.Build.Step{
        &b.addInstallArtifact(made.shared, .{}).step,
        &b.addInstallArtifact(made.static, .{}).step,
        &b.addInstallFile(b.path("client/mycel.h"), "include/mycel.h").step,
        &b.addInstallFile(b.addWriteFiles().add("mycel.pc", described), "lib/pkgconfig/mycel.pc").step,
    }) |file| for (steps) |step| step.dependOn(file);
}

fn rootOf(c: *build.Context, flags: []const []const u8, strip: bool) *std.Build.Module {
    const b = c.b;
    const root = c.moduleFor(layers.named("core"), c.target);
    root.strip = strip;
    for (layers.runtime) |module| {
        // Each source sees only the headers that its own module may include.
        const level = if (std.mem.eql(u8, module.name, "client")) "-Os" else "-O2";
        const own = std.mem.concat(b.allocator, []const u8, &.{ flags, &.{ level, "-I", sources.headersOf(b, module).cwd_relative } }) catch @panic("OOM");
        // A program that links the static library takes whole objects. One that uses arrays needs nearly all of hip/arrays/, so only those are joined.
        if (sources.contains(&whole_modules, module.name)) sources.addModule(b, root, module, own, std.mem.startsWith(u8, module.name, "hip/arrays/"));
        for (sources.plainFilesOf(b, module)) |file| {
            if (sources.contains(&single_files, file)) root.addCSourceFile(.{ .file = b.path(file), .flags = own });
        }
    }
    root.addObjectFile(gpu.helpers(b, c.target.result.cpu.arch));
    root.addCSourceFile(.{ .file = sources.stampOf(b, &(own_folders ++ .{ "client", "core", "gossip/reduce", "hip", "hip/gpu", "hip/launcher", "hip/user/cpu", "hip/user/device", "hip/user/formats", "hip/user/ir", "hip/user/analysis", "hip/user/passes", "hip/user/compiler", "sched", "hip/toolkit/include" })), .flags = flags });
    return root;
}

/// The function that a line begins to declare or define: the word before its first bracket.
fn functionOf(whole: []const u8) ?[]const u8 {
    var line = whole;
    if (line.len == 0 or !(std.ascii.isAlphabetic(line[0]) or line[0] == '_')) return null;
    if (std.mem.startsWith(u8, line, "__attribute__((")) line = line[(std.mem.indexOf(u8, line, ")))") orelse return null) + 3 ..];
    const bracket = std.mem.indexOfScalar(u8, line, '(') orelse return null;
    var begin = bracket;
    while (begin > 0 and (std.ascii.isAlphanumeric(line[begin - 1]) or line[begin - 1] == '_')) begin -= 1;
    return if (begin == bracket or begin == 0) null else line[begin..bracket]; // else a macro's call
}

/// Makes the linker take the source's exported functions from the static library.
fn keepExported(b: *std.Build, file: []const u8, shared: *std.Build.Step.Compile) void {
    var lines = std.mem.splitScalar(u8, sources.textOf(b, file), '\n');
    while (lines.next()) |line| {
        const name = functionOf(line) orelse continue;
        if (std.mem.startsWith(u8, name, "mycel_")) shared.forceUndefinedSymbol(name);
    }
}

/// Adds the functions that the header declares.
fn addDeclared(b: *std.Build, file: []const u8, names: *std.ArrayList([]const u8)) void {
    var lines = std.mem.splitScalar(u8, sources.textOf(b, file), '\n');
    while (lines.next()) |line| {
        const name = functionOf(line) orelse continue;
        if (std.mem.startsWith(u8, name, "mycel_")) continue; // exported for the Python package
        names.append(b.allocator, name) catch @panic("OOM");
    }
}
