/*
 * spill.c
 *	  Memory for indexes that grow while a member is down.
 *
 * A process takes at most PRIVATE_BYTES of private memory for all its spills. Beyond that, it maps
 * files. The kernel writes their pages to disk when it needs the memory, and reads them back when
 * they are used. So the callers work with plain pointers. The server does not let an extension add
 * a kind of MemoryContext, which would otherwise be the interface.
 *
 * A file is unlinked as soon as it is open, so it ends with its mapping or its process. Nothing
 * here is durable: a new worker builds its indexes from the change logs. A file has no holes,
 * because a store to a hole on a full disk would crash the server.
 *
 * Each mapping is a block with chunks of one size, and each chunk begins with the address of its
 * block. The files of one size grow geometrically, because a process can have only some 65,000
 * mappings. A large chunk has a block of its own.
 *
 * When a member returns, most chunks are freed, but those of the latest writes are not. If new
 * chunks filled the gaps, the files would never become empty. So a file that is nearly empty is
 * "retired": no more chunks are taken from it.
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/ilist.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "support/small_file.h"
#include "support/spill.h"

#define SPILL_FILE "spill." /* the pid follows */

#define MB ((Size) 1024 * 1024)
#define PRIVATE_BYTES (8 * MB)
#define PRIVATE_BLOCK_BYTES (MB / 16)
#define MIN_FILE_BYTES MB
#define MAX_FILE_BYTES (64 * MB)
/* The sizes of chunks are 32, 48, 64, 96 and so on, up to 1 MB. */
#define SIZES 31
/* A file is retired when less than one in so many of its chunks is still in use. */
#define RETIRE_RATIO 4

/* The blocks that have chunks of one size. */
typedef struct SizeClass
{
	dlist_head open; /* SpillBlock.in_open: those that have room, and are not retired */
	Size bytes;      /* of those that are not retired */
} SizeClass;

struct RpSpill
{
	dlist_head blocks; /* SpillBlock.in_spill */
	SizeClass classes[SIZES];
};

/* The beginning of a mapping. */
typedef struct SpillBlock
{
	dlist_node in_spill;
	dlist_node in_open;
	SizeClass *class; /* NULL: the block has one large chunk, or is retired */
	bool is_file;
	bool is_retired;
	Size bytes;
	Size chunk_bytes;
	uint32 capacity; /* chunks that fit */
	uint32 carved;   /* chunks that were ever used; the others are still zero */
	uint32 used;
	union Chunk *freed;
} SpillBlock;

/* The beginning of a chunk. */
typedef union Chunk
{
	SpillBlock *block;       /* while it is in use */
	union Chunk *next_freed; /* afterwards */
	int64 alignment;
} Chunk;

#define BLOCK_HEAD MAXALIGN(sizeof(SpillBlock))

static Size private_bytes = 0;
static uint64 file_bytes = 0;

static Size class_chunk_bytes(int number);
static SpillBlock *block_with_room(RpSpill *spill, Size chunk_bytes);
static SpillBlock *block_make(RpSpill *spill, Size chunk_bytes, Size as_private, Size as_file);
static void *private_map(Size bytes);
static void *file_map(Size bytes);
static void block_retire(SpillBlock *block);
static void block_unmap(SpillBlock *block);

RpSpill *
rp_spill_make(void)
{
	RpSpill *spill = MemoryContextAllocZero(TopMemoryContext, sizeof(RpSpill));

	dlist_init(&spill->blocks);
	for (int i = 0; i < SIZES; i++)
		dlist_init(&spill->classes[i].open);
	return spill;
}

void
rp_spill_destroy(RpSpill *spill)
{
	while (!dlist_is_empty(&spill->blocks))
		block_unmap(dlist_head_element(SpillBlock, in_spill, &spill->blocks));
	pfree(spill);
}

void *
rp_spill_alloc(RpSpill *spill, Size size)
{
	SpillBlock *block = block_with_room(spill, sizeof(Chunk) + size);
	Chunk *chunk = block->freed;

	if (chunk != NULL)
	{
		block->freed = chunk->next_freed;
		memset(chunk + 1, 0, size);
	}
	else
		chunk = (Chunk *) ((char *) block + BLOCK_HEAD + block->carved++ * block->chunk_bytes);
	if (++block->used == block->capacity && block->class != NULL)
		dlist_delete(&block->in_open);
	chunk->block = block;
	return chunk + 1;
}

void *
rp_spill_move(RpSpill *spill, void *chunk, Size used, Size size)
{
	void *moved = rp_spill_alloc(spill, size);

	Assert(used <= size);
	if (chunk != NULL)
		memcpy(moved, chunk, used);
	rp_spill_free(chunk);
	return moved;
}

void
rp_spill_free(void *pointer)
{
	Chunk *chunk;
	SpillBlock *block;

	if (pointer == NULL)
		return;
	chunk = (Chunk *) pointer - 1;
	block = chunk->block;
	Assert(block->used > 0);
#ifdef USE_ASSERT_CHECKING
	if (block->class != NULL)
		memset(pointer, 0x7f, block->chunk_bytes - sizeof(Chunk));
#endif
	chunk->next_freed = block->freed;
	block->freed = chunk;
	if (block->used-- == block->capacity && block->class != NULL)
		dlist_push_tail(&block->class->open, &block->in_open);
	if (block->used == 0 && block->class == NULL)
		block_unmap(block);
}

void
rp_spill_trim(RpSpill *spill)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &spill->blocks)
	{
		SpillBlock *block = dlist_container(SpillBlock, in_spill, iter.cur);

		if (block->used == 0)
		{
			block_retire(block);
			block_unmap(block);
		}
	}
	dlist_foreach_modify(iter, &spill->blocks)
	{
		SpillBlock *block = dlist_container(SpillBlock, in_spill, iter.cur);
		/* a new file is nearly empty, too; it stays while there is no better place */
		uint32 chunks = private_bytes < PRIVATE_BYTES / 2 ? block->capacity : block->carved;

		if (block->is_file && block->used < chunks / RETIRE_RATIO)
			block_retire(block);
	}
}

bool
rp_spill_should_move(const void *chunk)
{
	return chunk != NULL && ((const Chunk *) chunk - 1)->block->is_retired;
}

uint64
rp_spill_file_bytes(void)
{
	return file_bytes;
}

static Size
class_chunk_bytes(int number)
{
	return (Size) (number % 2 == 0 ? 32 : 48) << number / 2;
}

/* Return a block that has an unused chunk of at least this size. */
static SpillBlock *
block_with_room(RpSpill *spill, Size chunk_bytes)
{
	int number = 0;
	SizeClass *class;
	SpillBlock *block;

	if (chunk_bytes > class_chunk_bytes(SIZES - 1))
		return block_make(spill, chunk_bytes, 0, 0);
	while (class_chunk_bytes(number) < chunk_bytes)
		number++;
	class = &spill->classes[number];
	if (!dlist_is_empty(&class->open))
		return dlist_head_element(SpillBlock, in_open, &class->open);
	block = block_make(spill, class_chunk_bytes(number), PRIVATE_BLOCK_BYTES,
					   Min(Max(class->bytes / 4 / MB * MB, MIN_FILE_BYTES), MAX_FILE_BYTES));
	block->class = class;
	class->bytes += block->bytes;
	dlist_push_head(&class->open, &block->in_open);
	return block;
}

/* Map a block. The last arguments are its size in either case, unless one chunk needs more. */
static SpillBlock *
block_make(RpSpill *spill, Size chunk_bytes, Size as_private, Size as_file)
{
	Size least = BLOCK_HEAD + chunk_bytes;
	bool is_file = private_bytes + Max(as_private, least) > PRIVATE_BYTES;
	Size bytes = Max(is_file ? as_file : as_private, least);
	SpillBlock *block = is_file ? file_map(bytes) : private_map(bytes);

	block->is_file = is_file;
	block->bytes = bytes;
	block->chunk_bytes = chunk_bytes;
	block->capacity = (uint32) ((bytes - BLOCK_HEAD) / chunk_bytes);
	dlist_push_tail(&spill->blocks, &block->in_spill);
	return block;
}

/* Unlike free(), munmap() is sure to return the memory to the system. */
static void *
private_map(Size bytes)
{
	void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANON, -1, 0);

	if (memory == MAP_FAILED)
		ereport(ERROR, errcode(ERRCODE_OUT_OF_MEMORY),
				errmsg("could not map %zu bytes for an index of the change logs: %m", bytes));
	private_bytes += bytes;
	return memory;
}

static void *
file_map(Size bytes)
{
	char *path = psprintf("%s%d", rp_file_path(MyDatabaseId, SPILL_FILE), MyProcPid);
	int fd = BasicOpenFile(path, O_RDWR | O_CREAT | O_TRUNC | PG_BINARY);
	int error = fd < 0 || unlink(path) != 0 ? errno : EINTR;
	void *memory = MAP_FAILED;

	while (error == EINTR)
		error = posix_fallocate(fd, 0, (off_t) bytes);
	if (error == 0)
	{
		memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
		error = errno;
	}
	if (fd >= 0)
		close(fd);
	errno = error;
	if (memory == MAP_FAILED)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not create file \"%s\" of %zu bytes for an index of the change "
					   "logs: %m",
					   path, bytes));
	pfree(path);
	file_bytes += bytes;
	return memory;
}

/* Retire a block that is not full. */
static void
block_retire(SpillBlock *block)
{
	if (block->class == NULL)
		return;
	dlist_delete(&block->in_open);
	block->class->bytes -= block->bytes;
	block->class = NULL;
	block->is_retired = true;
}

static void
block_unmap(SpillBlock *block)
{
	if (block->is_file)
		file_bytes -= block->bytes;
	else
		private_bytes -= block->bytes;
	dlist_delete(&block->in_spill);
	munmap(block, block->bytes);
}
