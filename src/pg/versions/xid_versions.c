/*
 * xid_versions.c
 *	  Stores the version index in mapped files, each with the entries of 65,536 xids.
 *
 * The index is an array with an entry for each xid. It is divided into pieces, and each piece is a
 * file. So a lookup takes a division and two loads, and unlink() drops a piece whose entries are
 * all stable. xid_versions.h describes the format. Byte order is the machine's, because the files
 * never leave it.
 *
 * A piece is allocated in full (1 MB) before it is mapped. Otherwise a store to a hole in the file
 * would raise SIGBUS on a full disk, and take the cluster down; this way the allocation fails with
 * ENOSPC. A file that is shorter is still being created and has no entries yet.
 *
 * Apply looks up the xmin of every row that it changes. Most of these xids are so old that there is
 * no file. Apply must find that out without a system call. But it must not miss a file that another
 * process has just created. The new file can even precede all other files, because a transaction
 * can commit long after others with greater xids. So the folder has a counter in a file of its own,
 * "generation", which all processes map. A process that creates or removes a file increments the
 * counter afterwards. As long as the counter has not changed since a process read the folder, its
 * list of files is right.
 *
 *	  put: create the file -> generation + 1 -> stamp -> barrier -> slot and seq
 *	  get: generation unchanged? -> list of files -> slot and seq -> barrier -> stamp
 *
 * There are no locks. Only the flags of an entry change once it is there, because capture puts the
 * same version that apply has put. So a reader never sees half of one entry and half of another.
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "port/atomics.h"
#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

#include "node/shmem.h"
#include "support/directory.h"
#include "versions/xid_versions.h"

#define PIECE_XIDS 65536
#define PIECE_BYTES ((size_t) PIECE_XIDS * sizeof(Entry))
#define PIECE_NAME_LENGTH 16

/*
 * Mapped pieces of a process, at most 256 MB of address space. Piece number n has index n modulo
 * this.
 */
#define MAX_MAPPED 256

#define VERSIONS_FOLDER "versions"
#define GENERATION_FILE "generation"
#define GENERATION_BYTES 4096

#define SLOT_SHIFT 48
#define RETURNED (UINT64CONST(1) << 47)
#define MERGED (UINT64CONST(1) << 46)
#define MAX_SEQ (MERGED - 1)

/* A scan copies this many entries before it calls its visitor. */
#define SCAN_STEP 256

typedef struct Entry
{
	pg_atomic_uint64 stamp;
	pg_atomic_uint64 word; /* zero = no entry */
} Entry;

StaticAssertDecl(sizeof(Entry) == 16, "a version entry is 16 bytes on disk");

typedef struct Piece
{
	uint64 number;  /* xid / PIECE_XIDS */
	Entry *entries; /* NULL = not mapped */
	bool dirty;     /* this process has put entries since it last flushed the piece */
} Piece;

static char folder[MAXPGPATH];       /* of the version index */
static pg_atomic_uint64 *generation; /* mapped; NULL = not attached */
static dev_t generation_dev;         /* device and inode of the mapped file */
static ino_t generation_ino;
static uint32 known_reservations; /* RpShared.reservations when that file was last found to be the
									 right one */

/* The numbers of the files that existed at known_generation, ascending. */
static uint64 known_generation;
static uint64 *known;
static int known_count;
static int known_room;

static Piece mapped[MAX_MAPPED]; /* the files that this process has mapped */

static void make_folder(Oid dboid);
static void *map_file(const char *path, size_t size, bool create, struct stat *st);
static void allocate_file(int fd, const char *path, size_t size);
static void unmap_all(void);
static void refresh_piece_list(void);
static void read_piece_list(void);
static int compare_numbers(const void *a, const void *b);
static bool is_listed(uint64 number);
static void piece_path(uint64 number, char path[MAXPGPATH]);
static Entry *find_piece(uint64 number, bool create);
static Entry *map_piece(uint64 number, bool create);
static void unmap_piece(Piece *piece);
static void sync_piece(Piece *piece);
static bool read_entry(Entry *at, RpVersionEntry *entry);
static bool piece_is_stable(uint64 number, RpVersionStable stable, void *arg);

/* Attach this process to the index of its database. Create the index if there is none. */
static void
index_attach(void)
{
	char path[MAXPGPATH];
	char *database = rp_directory_path(MyDatabaseId);
	struct stat st;
	void *memory;

	snprintf(path, MAXPGPATH, "%s/" VERSIONS_FOLDER "/" GENERATION_FILE, database);
	if (generation != NULL && stat(path, &st) == 0 && st.st_dev == generation_dev &&
		st.st_ino == generation_ino)
	{
		pfree(database);
		return;
	}

	unmap_all();
	snprintf(folder, MAXPGPATH, "%s/" VERSIONS_FOLDER, database);
	pfree(database);
	make_folder(MyDatabaseId);
	memory = map_file(path, GENERATION_BYTES, true, &st);
	generation_dev = st.st_dev;
	generation_ino = st.st_ino;
	generation = memory;
	read_piece_list();
}

/* Create the folder of the index, durably. */
static void
make_folder(Oid dboid)
{
	rp_directory_make(dboid);
	if (MakePGDirectory(folder) == 0)
	{
		char *parent = rp_directory_path(dboid);

		fsync_fname(parent, true);
		pfree(parent);
	}
	else if (errno != EEXIST)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not create directory \"%s\": %m", folder));
}

/*
 * Map a file of the given size, and return in *st which file it is. Return NULL if there is none,
 * or if it is still being created. With create, the file is created first, filled with zeros.
 */
static void *
map_file(const char *path, size_t size, bool create, struct stat *st)
{
	int fd = OpenTransientFile(path, O_RDWR | PG_BINARY | (create ? O_CREAT : 0));
	void *memory = NULL;

	if (fd < 0)
	{
		if (errno == ENOENT && !create)
			return NULL;
		ereport(ERROR, errcode_for_file_access(), errmsg("could not open file \"%s\": %m", path));
	}
	if (create)
		allocate_file(fd, path, size);
	if (fstat(fd, st) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not stat file \"%s\": %m", path));
	if ((size_t) st->st_size >= size)
	{
		memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
		if (memory == MAP_FAILED)
			ereport(ERROR, errcode(ERRCODE_OUT_OF_MEMORY),
					errmsg("could not map file \"%s\": %m", path));
	}
	CloseTransientFile(fd);
	return memory;
}

/* Allocate the disk space of a file, unless it has it. The contents stay. */
static void
allocate_file(int fd, const char *path, size_t size)
{
	struct stat st;
	int result;

	if (fstat(fd, &st) == 0 && (size_t) st.st_size >= size)
		return;
	do
	{
		CHECK_FOR_INTERRUPTS();
		pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_EXTEND);
		result = posix_fallocate(fd, 0, (off_t) size);
		pgstat_report_wait_end();
	} while (result == EINTR);
	if (result == 0)
		return;

	errno = result;
	ereport(ERROR, errcode_for_file_access(),
			errmsg("could not allocate space for file \"%s\": %m", path),
			errhint("Free some disk space. If members are down, start them, so that old versions "
					"can be removed."));
}

/* Unmap everything, because the index that it belonged to is gone. */
static void
unmap_all(void)
{
	for (int i = 0; i < MAX_MAPPED; i++)
	{
		mapped[i].dirty = false;
		unmap_piece(&mapped[i]);
	}
	if (generation != NULL)
		munmap(generation, GENERATION_BYTES);
	generation = NULL;
	known_count = 0;
}

/* Bring the list of files up to date. Mostly this is one comparison. */
static inline void
refresh_piece_list(void)
{
	uint32 reservations = rp_shared->reservations;

	/* a session can outlive its node, and the next node of the database has a new index */
	if (generation == NULL || reservations != known_reservations)
		index_attach();
	known_reservations = reservations;
	if (pg_atomic_read_u64(generation) != known_generation)
		read_piece_list();
}

/* Read the list of files, and unmap pieces whose file is gone. */
static void
read_piece_list(void)
{
	DIR *dir;
	struct dirent *file;

	/* read the counter first: a file that appears meanwhile makes us read the folder again */
	known_generation = pg_atomic_read_u64(generation);
	pg_memory_barrier();

	known_count = 0;
	dir = AllocateDir(folder);
	while ((file = ReadDir(dir, folder)) != NULL)
	{
		if (strlen(file->d_name) != PIECE_NAME_LENGTH ||
			strspn(file->d_name, "0123456789abcdef") != PIECE_NAME_LENGTH)
			continue;
		if (known_count == known_room)
		{
			int room = Max(known_room * 2, 64);

			if (known == NULL)
				known = MemoryContextAlloc(TopMemoryContext, room * sizeof(uint64));
			else
				known = repalloc(known, room * sizeof(uint64));
			known_room = room;
		}
		known[known_count++] = strtoull(file->d_name, NULL, 16) / PIECE_XIDS;
	}
	FreeDir(dir);
	qsort(known, known_count, sizeof(uint64), compare_numbers);

	for (int i = 0; i < MAX_MAPPED; i++)
	{
		if (mapped[i].entries != NULL && !is_listed(mapped[i].number))
		{
			mapped[i].dirty = false;
			unmap_piece(&mapped[i]);
		}
	}
}

/* Compare two piece numbers, for qsort() and bsearch(). */
static int
compare_numbers(const void *a, const void *b)
{
	uint64 left = *(const uint64 *) a;
	uint64 right = *(const uint64 *) b;

	return (left > right) - (left < right);
}

/* Return whether the list has a file for this piece. */
static bool
is_listed(uint64 number)
{
	if (known_count == 0 || number < known[0] || number > known[known_count - 1])
		return false;
	return bsearch(&number, known, known_count, sizeof(uint64), compare_numbers) != NULL;
}

/* Build the path of a piece. */
static void
piece_path(uint64 number, char path[MAXPGPATH])
{
	snprintf(path, MAXPGPATH, "%s/%016llx", folder, (unsigned long long) (number * PIECE_XIDS));
}

/* Return the entries of a piece. NULL: there is none, and create is false. */
static Entry *
find_piece(uint64 number, bool create)
{
	Piece *piece = &mapped[number % MAX_MAPPED];

	refresh_piece_list();
	if (piece->entries != NULL && piece->number == number)
		return piece->entries;
	if (!create && !is_listed(number))
		return NULL;
	return map_piece(number, create);
}

/* Map a piece. It replaces the piece that has its place in the table. */
static Entry *
map_piece(uint64 number, bool create)
{
	Piece *piece = &mapped[number % MAX_MAPPED];
	bool made = create && !is_listed(number);
	char path[MAXPGPATH];
	struct stat st;
	Entry *entries;

	piece_path(number, path);
	entries = map_file(path, PIECE_BYTES, create, &st);
	if (entries == NULL)
		return NULL;

	unmap_piece(piece);
	piece->number = number;
	piece->entries = entries;
	piece->dirty = false;
	if (made)
	{
		pg_atomic_fetch_add_u64(generation, 1);
		refresh_piece_list();
		fsync_fname(folder, true);
	}
	return entries;
}

/* Flush a piece if this process has put entries into it, and unmap it. */
static void
unmap_piece(Piece *piece)
{
	if (piece->entries == NULL)
		return;
	sync_piece(piece);
	munmap(piece->entries, PIECE_BYTES);
	piece->entries = NULL;
}

/* Make a piece durable if this process has put entries into it. */
static void
sync_piece(Piece *piece)
{
	int result;

	if (piece->entries == NULL || !piece->dirty)
		return;
	if (enableFsync)
	{
		pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_SYNC);
		result = msync(piece->entries, PIECE_BYTES, MS_SYNC);
		pgstat_report_wait_end();
		if (result != 0)
			ereport(data_sync_elevel(ERROR), errcode_for_file_access(),
					errmsg("could not sync the version index in \"%s\": %m", folder));
	}
	piece->dirty = false;
}

/* Store the entry of xid. */
void
rp_versions_put(uint64 xid, const RpVersionEntry *entry)
{
	uint64 number = xid / PIECE_XIDS;
	uint64 word = (uint64) entry->slot << SLOT_SHIFT | entry->seq;
	uint64 before;
	Entry *at;

	if (entry->seq > MAX_SEQ || word == 0)
		elog(ERROR, "version entry of slot %u, seq %llu cannot be stored", entry->slot,
			 (unsigned long long) entry->seq);
	at = find_piece(number, true) + xid % PIECE_XIDS;
	mapped[number % MAX_MAPPED].dirty = true;
	/* when capture puts an entry again, it does not know the flags */
	before = pg_atomic_read_u64(&at->word);
	if ((before & ~(RETURNED | MERGED)) == word &&
		pg_atomic_read_u64(&at->stamp) == (uint64) entry->stamp)
		word = before;
	word |= (entry->returned ? RETURNED : 0) | (entry->may_have_merged ? MERGED : 0);
	if (word == before && pg_atomic_read_u64(&at->stamp) == (uint64) entry->stamp)
		return;
	pg_atomic_write_u64(&at->stamp, (uint64) entry->stamp);
	pg_write_barrier();
	pg_atomic_write_u64(&at->word, word);
}

void
rp_versions_mark_merged(void)
{
	uint64 xid = U64FromFullTransactionId(GetCurrentFullTransactionId());
	RpVersionEntry entry;

	if (!rp_versions_get(xid, &entry))
		return;
	entry.may_have_merged = true;
	rp_versions_put(xid, &entry);
}

/* Look up the entry of xid. Return false if there is none. */
bool
rp_versions_get(uint64 xid, RpVersionEntry *entry)
{
	Entry *entries = find_piece(xid / PIECE_XIDS, false);

	return entries != NULL && read_entry(entries + xid % PIECE_XIDS, entry);
}

/* Read an entry. Return false if it is empty. */
static bool
read_entry(Entry *at, RpVersionEntry *entry)
{
	uint64 word = pg_atomic_read_u64(&at->word);

	if (word == 0)
		return false;
	pg_read_barrier();
	entry->stamp = (P2pStamp) pg_atomic_read_u64(&at->stamp);
	entry->slot = (uint16) (word >> SLOT_SHIFT);
	entry->seq = word & MAX_SEQ;
	entry->returned = (word & RETURNED) != 0;
	entry->may_have_merged = (word & MERGED) != 0;
	return true;
}

/* Make durable what this process has put. */
void
rp_versions_sync(void)
{
	for (int i = 0; i < MAX_MAPPED; i++)
		sync_piece(&mapped[i]);
}

/* Clear every entry that keep() rejects. */
void
rp_versions_retain(RpVersionKeep keep, void *arg)
{
	refresh_piece_list();
	for (int i = 0; i < known_count; i++)
	{
		uint64 number = known[i];
		Entry *entries = find_piece(number, true);
		RpVersionEntry entry;

		CHECK_FOR_INTERRUPTS();
		for (int j = 0; j < PIECE_XIDS; j++)
		{
			if (!read_entry(&entries[j], &entry) || keep(&entry, arg))
				continue;
			pg_atomic_write_u64(&entries[j].word, 0);
			pg_write_barrier();
			pg_atomic_write_u64(&entries[j].stamp, 0);
			mapped[number % MAX_MAPPED].dirty = true;
		}
	}
	rp_versions_sync();
}

/*
 * Remove the first files as long as all their entries are stable. This is not durable: a file that
 * comes back after a crash has the same stable entries and is removed the next time.
 */
void
rp_versions_trim(uint64 before, RpVersionStable stable, void *arg)
{
	for (;;)
	{
		char path[MAXPGPATH];
		uint64 number;

		CHECK_FOR_INTERRUPTS();
		refresh_piece_list();
		if (known_count == 0)
			break;
		number = known[0];
		if ((number + 1) * PIECE_XIDS > before || !piece_is_stable(number, stable, arg))
			break;
		piece_path(number, path);
		if (unlink(path) != 0 && errno != ENOENT)
			ereport(ERROR, errcode_for_file_access(),
					errmsg("could not remove file \"%s\": %m", path));
		pg_atomic_fetch_add_u64(generation, 1);
	}
}

/* This does not attach, which would create the index of a node that is being removed. */
uint64
rp_versions_bytes(void)
{
	char *path = psprintf("%s/" VERSIONS_FOLDER, rp_directory_path(MyDatabaseId));
	DIR *dir = AllocateDir(path);
	struct dirent *file;
	uint64 bytes = 0;

	if (dir == NULL && errno == ENOENT)
		return 0;
	while ((file = ReadDir(dir, path)) != NULL)
		bytes += strlen(file->d_name) == PIECE_NAME_LENGTH ? PIECE_BYTES : 0;
	FreeDir(dir);
	return bytes;
}

/* Return whether all entries of a piece are stable. The callback must not use the index. */
static bool
piece_is_stable(uint64 number, RpVersionStable stable, void *arg)
{
	Entry *entries = find_piece(number, false);
	RpVersionEntry entry;

	for (int i = 0; entries != NULL && i < PIECE_XIDS; i++)
	{
		if (read_entry(&entries[i], &entry) && !stable(&entry, arg))
			return false;
	}
	return true;
}

/* Visit the entries with first <= xid < end, in order. */
void
rp_versions_scan(uint64 first, uint64 end, RpVersionVisit visit, void *arg)
{
	uint64 xid = first;

	while (xid < end)
	{
		RpVersionEntry found[SCAN_STEP];
		uint64 xids[SCAN_STEP];
		int nfound = 0;
		uint64 piece_end = (xid / PIECE_XIDS + 1) * PIECE_XIDS;
		uint64 stop = Min(Min(end, piece_end), xid + SCAN_STEP);
		Entry *entries = find_piece(xid / PIECE_XIDS, false);

		CHECK_FOR_INTERRUPTS();
		if (entries == NULL)
		{
			/* continue with the next file, if there is one */
			int i = 0;

			while (i < known_count && known[i] * PIECE_XIDS < piece_end)
				i++;
			if (i == known_count)
				break;
			xid = known[i] * PIECE_XIDS;
			continue;
		}
		for (; xid < stop; xid++)
		{
			if (read_entry(entries + xid % PIECE_XIDS, &found[nfound]))
				xids[nfound++] = xid;
		}
		/* the entries are copies, because lookups of the visitor may unmap this piece */
		for (int i = 0; i < nfound; i++)
			visit(xids[i], &found[i], arg);
	}
}

/* Return the 64-bit xid of a raw xmin. Special xids are returned as they are. */
uint64
rp_versions_full_xid(TransactionId xid)
{
	FullTransactionId next = ReadNextFullTransactionId();
	uint32 epoch = EpochFromFullTransactionId(next);

	if (!TransactionIdIsNormal(xid))
		return xid;
	/* greater than the next xid: it is from before the counter wrapped around */
	if (xid > XidFromFullTransactionId(next) && epoch > 0)
		epoch--;
	return (uint64) epoch << 32 | xid;
}

bool
rp_snapshot_precedes(uint64 xid)
{
	return xid != 0 && ActiveSnapshotSet() &&
		   XidInMVCCSnapshot((TransactionId) xid, GetActiveSnapshot()) &&
		   rp_versions_full_xid(GetActiveSnapshot()->xmin) <= xid;
}
