-- The objects of users that DROP EXTENSION ... CASCADE would drop, and whether each is only the function of a
-- conflict handler. The server keeps next_id() for those that call it, and drops the triggers of received tables.
WITH RECURSIVE ours (classid, objid) AS (
	SELECT tableoid, oid FROM pg_extension WHERE extname = 'replp2p'
	UNION
	SELECT d.classid, d.objid FROM ours o JOIN pg_depend d ON (refclassid, refobjid) = (o.classid, o.objid)
	WHERE deptype IN ('e', 'i', 'a')
)
SELECT DISTINCT regexp_replace(pg_describe_object(d.classid, d.objid, objsubid), '^rule _RETURN on ', '') AS object,
	EXISTS (SELECT FROM pg_proc p
		WHERE (p.tableoid, p.oid) = (d.classid, d.objid) AND proargtypes[2] = 'replp2p.conflict'::regtype
			AND (p.tableoid, p.oid) NOT IN (SELECT refclassid, refobjid FROM pg_depend)) AS is_handler
FROM ours o JOIN pg_depend d ON (refclassid, refobjid) = (o.classid, o.objid)
WHERE (d.classid, d.objid) NOT IN (TABLE ours)
	AND (refclassid, refobjid) <> ('pg_proc'::regclass, 'replp2p.next_id()'::regprocedure)
	AND NOT EXISTS (SELECT FROM pg_trigger t WHERE (t.tableoid, t.oid) = (d.classid, d.objid)
		AND tgname = 'replp2p_received' AND tgfoid = 'replp2p.guard_received_rows'::regproc)
