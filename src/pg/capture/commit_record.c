/*
 * commit_record.c
 *	  What capture needs from a commit record.
 *
 * Capture parses each commit record itself, before the server's decoding processes it. The output
 * plugin would not see the commits of apply, nor those of other databases.
 *
 * Called by capture.c.
 */
#include "postgres.h"

#include "access/rmgr.h"
#include "access/xact.h"
#include "miscadmin.h"

#include "capture/commit_record.h"
#include "versions/xid_versions.h"

static bool changes_shared_catalogs(const xl_xact_parsed_commit *parsed);

void
rp_commit_record_parse(XLogReaderState *reader, RpCommitRecord *commit)
{
	xl_xact_parsed_commit parsed;
	uint8 info = XLogRecGetInfo(reader) & XLOG_XACT_OPMASK;

	commit->known = false;
	commit->changes_catalogs = false;
	if (XLogRecGetRmid(reader) != RM_XACT_ID ||
		(info != XLOG_XACT_COMMIT && info != XLOG_XACT_COMMIT_PREPARED))
		return;
	ParseCommitRecord(XLogRecGetInfo(reader), (xl_xact_commit *) XLogRecGetData(reader), &parsed);
	if (parsed.dbId != MyDatabaseId)
	{
		commit->changes_catalogs = changes_shared_catalogs(&parsed);
		return;
	}

	commit->known = true;
	commit->xid =
		TransactionIdIsValid(parsed.twophase_xid) ? parsed.twophase_xid : XLogRecGetXid(reader);
	commit->full_xid = rp_versions_full_xid(commit->xid);
	commit->changes_catalogs = parsed.nmsgs > 0;
	commit->nsubxacts = parsed.nsubxacts;
	commit->subxacts = parsed.subxacts;
	commit->commit_time = parsed.xact_time;
	commit->origin = XLogRecGetOrigin(reader);
	commit->origin_lsn = InvalidXLogRecPtr;
	commit->origin_timestamp = 0;
	if (parsed.xinfo & XACT_XINFO_HAS_ORIGIN)
	{
		commit->origin_lsn = parsed.origin_lsn;
		commit->origin_timestamp = parsed.origin_timestamp;
	}
}

/* Return whether a commit changes a cached row that all databases share, such as that of a role. */
static bool
changes_shared_catalogs(const xl_xact_parsed_commit *parsed)
{
	for (int i = 0; i < parsed->nmsgs; i++)
	{
		if (parsed->msgs[i].id >= 0 && !OidIsValid(parsed->msgs[i].cc.dbId))
			return true;
	}
	return false;
}
