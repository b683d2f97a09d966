/*
 * sweep.c
 *	  The sweep worker. It removes everything of a former node that is outside its database:
 *	  replication slot, replication origins, change logs and keys.
 *
 * The launcher starts it for a node of status GONE after all other workers have exited. It is a
 * separate process because pg_replication_origin can be read only in a process that is connected to
 * a database. It connects to the node's database, or to any other if that database is dropped.
 *
 * Each step can be repeated. The folder is removed last. It is renamed before that, so that a new
 * node in the same database never finds a part of it, such as version entries of the former node.
 * If the sweep is interrupted before the rename, the launcher finds the folder at its next start
 * and sweeps again. The launcher itself removes renamed folders. An error terminates the worker,
 * for example when a slot or replication origin is still in use. The launcher then tries again
 * later.
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_replication_origin.h"
#include "postmaster/bgworker.h"
#include "replication/origin.h"
#include "replication/slot.h"
#include "storage/fd.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "node/lifecycle/sweep.h"
#include "node/names.h"
#include "node/status/incarnation.h"
#include "node/workers/worker.h"
#include "server/compat_values.h"
#include "support/directory.h"

/* Drop the replication slot if it exists; ERROR if it is in use. */
static void
sweep_slot(Oid dboid)
{
	char name[NAMEDATALEN];

	rp_slot_name(dboid, name, sizeof(name));
	if (SearchNamedReplicationSlot(name, true) != NULL)
		ReplicationSlotDrop(name, true);
}

List *
rp_origins_list(const char *prefix)
{
	Relation relation;
	SysScanDesc scan;
	HeapTuple tuple;
	List *names = NIL;

	relation = table_open(ReplicationOriginRelationId, AccessShareLock);
	scan = systable_beginscan(relation, InvalidOid, false, NULL, 0, NULL);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool isnull;
		Datum datum = rp_tuple_column(tuple, Anum_pg_replication_origin_roname,
									  RelationGetDescr(relation), &isnull);
		char *name = TextDatumGetCString(datum);

		if (strncmp(name, prefix, strlen(prefix)) == 0)
			names = lappend(names, name);
	}
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return names;
}

/* Drop the replication origins of all the node's members; ERROR if one is in use. */
static void
sweep_origins(Oid dboid)
{
	char prefix[NAMEDATALEN];
	List *names;
	ListCell *cell;

	snprintf(prefix, sizeof(prefix), RP_ORIGIN_PREFIX "%u_", dboid);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	names = rp_origins_list(prefix);
	foreach(cell, names)
		replorigin_drop_by_name(lfirst(cell), true, true);
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/*
 * Return whether another server has locked this folder, or one in it (log/log_write.c). The workers
 * of this node have ended.
 */
static bool
logs_are_written(const char *logs)
{
	DIR *directory = AllocateDir(logs);
	struct dirent *entry;
	bool any = false;

	while (!any && (entry = ReadDirExtended(directory, logs, LOG)) != NULL)
	{
		char *log;
		int fd;

		if (strcmp(entry->d_name, "..") == 0)
			continue;
		log = psprintf("%s/%s", logs, entry->d_name);
		any = !rp_folder_lock(log, &fd);
		rp_folder_unlock(fd);
		pfree(log);
	}
	FreeDir(directory);
	return any;
}

/* Remove only the link to change logs that another server may be using. */
static void
sweep_shared_logs(Oid dboid, const char *path)
{
	char *logs = rp_directory_log_target(path);
	char *link = psprintf("%s/" RP_LOG_FOLDER, path);

	if (logs == NULL || !(rp_logs_may_be_shared(dboid) || logs_are_written(logs)))
		return;
	ereport(LOG, errmsg("the change logs in directory \"%s\" are not removed", logs),
			errdetail("This server may be a clone, and the change logs may belong to a node that "
					  "is in use."),
			errhint("Remove the directory if no other server uses it."));
	if (unlink(link) != 0)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not remove symbolic link \"%s\": %m", link));
}

/* Rename the database's folder, then remove it. */
static void
sweep_files(Oid dboid)
{
	char *path = rp_directory_path(dboid);
	char *removed = psprintf("%s%s", path, RP_REMOVED_SUFFIX);
	struct stat status;

	if (stat(removed, &status) == 0)
		rp_directory_remove(removed);
	sweep_shared_logs(dboid, path);
	if (rename(path, removed) != 0)
	{
		if (errno == ENOENT)
			return;
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not rename directory \"%s\" to \"%s\": %m", path, removed),
				errhint("Check the owner and the permissions of the directory."));
	}
	fsync_fname(RP_DIRECTORY, true);
	rp_directory_remove(removed);
}

/* Main function of the sweep worker. bgw_extra has the oid of the database to connect to. */
void
rp_sweep_main(Datum arg)
{
	Oid dboid = DatumGetObjectId(arg);
	Oid connect_to;
	RpNode *node;

	memcpy(&connect_to, MyBgworkerEntry->bgw_extra, sizeof(connect_to));
	node = rp_worker_open_in(dboid, RP_WORKER_SWEEP, connect_to);
	sweep_slot(dboid);
	sweep_origins(dboid);
	sweep_files(dboid);

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->swept = true;
	LWLockRelease(&node->lock);
	ereport(LOG,
			errmsg("removed slot, origins and files of the former node of database %u", dboid));
}
