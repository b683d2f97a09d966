/*
 * join_needs.c
 *	  The checks of preflight() that compare what a join needs with what both servers have.
 *
 * The numbers are estimates from the sponsor's catalogs (join/worker/fit.c). Each hint names a
 * value with which its check finds nothing.
 */
#include "postgres.h"

#include <sys/statvfs.h>

#include "access/twophase.h"
#include "access/xlog.h"
#include "common/relpath.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "utils/fmgrprotos.h"

#include "query/spare_locks.h"
#include "sql/join_needs.h"
#include "support/settings.h"

#define MEGABYTE (1024 * 1024)
/* Connections to the sponsor besides those of the copiers: three links, a snapshot, and pg_dump. */
#define SPONSOR_CONNECTIONS 5

/* Add room for the catalogs, for other sessions, and for spare locks that are not released yet. */
static int64
with_margin(int64 locks)
{
	return locks + locks / 8 + 200;
}

/* Return the value of max_locks_per_transaction that makes room for a number of locks. */
static int
locks_setting(int64 locks, int64 processes)
{
	return (int) (locks / Max(processes, 1) + 1);
}

/*
 * A join keeps a lock for each table and sequence (query/spare_locks.c), and for what its last
 * transaction attaches to them. To start over, it drops all objects in one transaction, which locks
 * each of them.
 */
void
rp_find_join_locks(RpFindings *out, const RpSponsorSize *size)
{
	int64 processes = MaxBackends + max_prepared_xacts;
	int64 least =
		with_margin(size->attached + (rp_server_has_standby() ? size->relations : size->tables));
	int64 most = Max(with_margin(size->objects), least);
	int64 room = max_locks_per_xact * processes;

	if (room < most)
		rp_finding(out, room < least ? CRITICAL_STATUS : WARNING_STATUS,
				   psprintf("Set max_locks_per_transaction to %d or more, first on the standbys of "
							"this server, and restart.",
							locks_setting(most, processes)),
				   "max_locks_per_transaction is %d; a join needs %d, and up to %d if it starts "
				   "over, is given up, or copies differences",
				   max_locks_per_xact, locks_setting(least, processes),
				   locks_setting(most, processes));
}

/* This is only a warning, since a copy has no dead rows, and can leave out tables. */
void
rp_find_join_disk(RpFindings *out, const RpSponsorSize *size)
{
	int64 here =
		DatumGetInt64(DirectFunctionCall1(pg_database_size_oid, ObjectIdGetDatum(MyDatabaseId)));
	int64 copy_mb = Max(size->bytes - here, 0) / MEGABYTE;
	int64 needed_mb = copy_mb + Min(copy_mb, max_wal_size_mb);
	int64 free_mb;
	struct statvfs disk;

	if (size->bytes < 0 || statvfs(GetDatabasePath(MyDatabaseId, MyDatabaseTableSpace), &disk) != 0)
	{
		rp_finding(out, WARNING_STATUS,
				   "Compare pg_database_size() at the sponsor with the free space here.",
				   "could not find out whether the disk has room for the copy");
		return;
	}
	free_mb = (int64) disk.f_bavail * disk.f_frsize / MEGABYTE;
	if (free_mb < needed_mb)
		rp_finding(out, WARNING_STATUS,
				   psprintf("Provide " INT64_FORMAT " MB more on the disk of this database.",
							needed_mb - free_mb),
				   "the disk has " INT64_FORMAT " MB free, and the copy needs up to " INT64_FORMAT
				   " MB with its WAL",
				   free_mb, needed_mb);
}

/* Add a finding that a setting of the sponsor is too low. */
static void
sponsor_lacks(RpFindings *out, const char *status, const char *setting, int64 value, int64 needed)
{
	if (value < needed)
		rp_finding(out, status,
				   psprintf("Set %s to " INT64_FORMAT " or more there and restart, or join by "
							"another member.",
							setting, needed),
				   "%s is " INT64_FORMAT " at the sponsor, and a join needs " INT64_FORMAT, setting,
				   value, needed);
}

void
rp_find_sponsor_needs(RpFindings *out, const RpSponsorSize *size)
{
	sponsor_lacks(out, CRITICAL_STATUS, "max_locks_per_transaction", size->locks_per_process,
				  locks_setting(with_margin(size->tables + size->views), size->processes));
	/* its workers count as connections, and its clients come and go */
	sponsor_lacks(out, WARNING_STATUS, "max_connections", size->max_connections,
				  size->max_connections - size->free_connections + SPONSOR_CONNECTIONS +
					  rp_join_workers);
	if (size->origins >= size->max_origins)
		rp_finding(out, WARNING_STATUS,
				   psprintf("On each member, set max_active_replication_origins to " INT64_FORMAT
							" or more and restart. Before PostgreSQL 18, the setting is "
							"max_replication_slots.",
							size->origins + 1),
				   "the sponsor has no replication origin left for another member");
}
