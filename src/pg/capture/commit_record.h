/*
 * commit_record.h
 *	  What capture needs from a commit record.
 */
#ifndef RP_CAPTURE_COMMIT_RECORD_H
#define RP_CAPTURE_COMMIT_RECORD_H

#include "postgres.h"

#include "access/xlogreader.h"
#include "datatype/timestamp.h"

#include "server/compat_origins.h"

/* The commit record that is being decoded. */
typedef struct RpCommitRecord
{
	bool known;        /* false: the current record is not a commit in this database */
	TransactionId xid; /* top-level transaction */
	uint64 full_xid;   /* xid with its epoch */
	int nsubxacts;
	const TransactionId *subxacts; /* points into the record, which the reader owns */
	TimestampTz commit_time;
	RepOriginId origin;
	XLogRecPtr origin_lsn; /* in a commit of apply: the seq of the applied transaction */
	/* in a commit of apply: the stamp of the applied transaction */
	TimestampTz origin_timestamp;
	/* The record commits a change of this database's catalogs. Valid even if `known` is false. */
	bool changes_catalogs;
	uint64 tenure; /* 0 unless a client of the leader has committed: tenures.c */
} RpCommitRecord;

/* Fill *commit from the reader's current record, which can be of any kind. Sets no tenure. */
void rp_commit_record_parse(XLogReaderState *reader, RpCommitRecord *commit);

#endif /* RP_CAPTURE_COMMIT_RECORD_H */
