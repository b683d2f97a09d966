// The console. It shows the summary of queries/summary.sql, and asks for a new one every second.
// Names come from users. So they enter the page only as text nodes, never as markup.

const POLL_MS = 1000;
const ROWS_POLL_MS = 5000;
const TIMEOUT_MS = 5000;
const MINUTE_MS = 60000;
const HISTORY_MS = 10 * MINUTE_MS;
const NODE_RADIUS = 42;
// The labels of events in a chart, in pixels
const LABEL_ROWS = [6, 20];
const LETTER_WIDTH = 6.5;

//
// Elements and texts
//

function fill(element, attributes, children) {
	for (const [name, value] of Object.entries(attributes))
		element.setAttribute(name, value);
	element.append(...children.flat(Infinity));
	return element;
}

const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) =>
	fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
const part = id => document.getElementById(id);
const note = text => html('p', {class: 'faint'}, text);
const badge = status => html('span', {class: `badge ${status}`}, status);

// Replace the content of a part, unless it is the same. So the reader can select a hint.
function show(id, ...children) {
	const next = fill(part(id).cloneNode(), {}, children);
	if (!next.isEqualNode(part(id)))
		part(id).replaceChildren(...next.childNodes);
}

function table(titles, rows, empty) {
	const row = (tag, cells) => html('tr', {}, cells.map(cell => html(tag, {}, cell ?? '–')));
	return rows.length ? html('table', {}, row('th', titles), rows.map(cells => row('td', cells))) : note(empty);
}

const number = n => n?.toLocaleString('en', {maximumFractionDigits: n < 10 ? 1 : 0});
const clock = time => new Date(time).toLocaleTimeString('en-GB');
const moment = time => new Date(time).toLocaleString('en-GB', {dateStyle: 'medium', timeStyle: 'medium'});
const shorten = (text, length) => [...text].length > length ? [...text].slice(0, length - 1).join('') + '…' : text;

function inUnits(value, units) {
	const [name, size] = Object.entries(units).findLast(([, size], i) => i === 0 || value >= size);
	return value == null ? null : `${number(value / size)} ${name}`;
}

const duration = seconds => inUnits(seconds, {ms: 0.001, s: 1, min: 60, h: 3600});
const bytes = n => inUnits(n, {B: 1, kB: 2 ** 10, MB: 2 ** 20, GB: 2 ** 30});

function groupBy(items, field) {
	const groups = new Map();
	for (const item of items)
		groups.set(item[field], [...groups.get(item[field]) ?? [], item]);
	return [...groups];
}

function stateOf(node) {
	if (node.leader && node.ready)
		return 'leader';
	if (node.state === 'active' && node.error)
		return 'no answer';
	return node.state === 'active' && node.role !== 'relay' && node.ready === false ? 'not ready' : node.state;
}

function leaderText(nodes) {
	const leader = nodes.find(node => node.leader);
	if (leader)
		return `, ${leader.node_name} leads`;
	return nodes.some(node => node.term != null) ? ', no leader at the moment' : '';
}

//
// The picture: nodes on a circle, with those of one location next to one another
//

const polar = (angle, radius) => ({x: radius * Math.sin(angle), y: -radius * Math.cos(angle), angle});
const pathOf = points => 'M' + points.map(p => `${p.x.toFixed(1)},${p.y.toFixed(1)}`).join('L');

// Return the point at a distance from one place towards another, and to the side of that line.
function towards(from, to, distance, aside = 0) {
	const length = Math.hypot(to.x - from.x, to.y - from.y);
	const [x, y] = [(to.x - from.x) / length, (to.y - from.y) / length];
	return {x: from.x + x * distance - y * aside, y: from.y + y * distance + x * aside};
}

function flowDraw(from, to) {
	const tip = towards(to, from, NODE_RADIUS + 5, 6);
	const head = [2, 10].map(aside => pathOf([tip, towards(to, from, NODE_RADIUS + 14, aside)]));
	return svg('path', {class: 'flow', d: pathOf([towards(from, to, NODE_RADIUS + 5, -6), tip]) + head.join('')});
}

function cutDraw(from, to) {
	return svg('g', {class: 'cut'}, svg('path', {d: pathOf([from, to])}),
		svg('text', {x: (from.x + to.x) / 2, y: (from.y + to.y) / 2}, '✕'));
}

function nodeDraw(node, {x, y}) {
	const state = stateOf(node);
	return svg('g', {class: `node ${state === 'unreachable' ? 'CRITICAL' : node.health}${node.leader ? ' leader' : ''}`},
		svg('title', {}, `${node.node_name}: ${state}, ${node.health}`),
		svg('circle', {cx: x, cy: y, r: NODE_RADIUS}),
		svg('text', {class: 'name', x, y: y - 8}, shorten(node.node_name, 10)),
		svg('text', {class: 'faint', x, y: y + 9}, state === 'active' ? duration(node.lag_seconds) ?? state : state));
}

function locationDraw(name, places) {
	const {x, y} = places.reduce((a, b) => Math.abs(b.y) > Math.abs(a.y) ? b : a);
	return [svg('path', {class: 'location', d: pathOf([places[0], ...places])}),
		svg('text', {class: 'faint', x, y: y + (y > 1 ? 66 : -66)}, shorten(name, 18))];
}

// Return the cut links and the ways of changes, as pairs of names, and sentences about detours.
function linksFind(nodes) {
	// Nobody reaches a node that is down, and that says nothing about its links.
	const byName = new Map(nodes.filter(node => 'ready' in node || node.state !== 'unreachable').map(node => [node.node_name, node]));
	const sourceOf = (name, origin) => byName.get(name).origins?.find(o => o.origin === origin)?.source;
	const isCut = (a, b) => byName.get(a).cut_links?.includes(b) || byName.get(b).cut_links?.includes(a);
	const hasLink = (a, b) => [[a, b], [b, a]].every(([one, other]) => nodes.find(node => node.node_name === one)?.hubs?.includes(other) ?? true);
	const links = {cuts: [], flows: [], detours: []};

	for (const [name, node] of byName) {
		links.cuts.push(...[...byName.keys()].filter(other => name < other && isCut(name, other)).map(other => [name, other]));
		if (!node.origins)
			links.flows.push(...(node.hubs ?? []).filter(hub => byName.has(hub) && !isCut(name, hub)).map(hub => [hub, name]));
		for (const [source, origins] of groupBy(node.origins ?? [], 'source')) {
			if (source === name || !byName.has(source) || isCut(name, source))
				continue;
			// Until a node counts as dead, the others ask each other for its changes.
			const passed = origins.map(o => o.origin).filter(origin => origin !== source && hasLink(name, origin) && sourceOf(source, origin) !== name);
			links.flows.push([source, name]);
			if (passed.length)
				links.detours.push(`${name} gets the changes of ${passed.join(', ')} through ${source}.`);
		}
	}
	return links;
}

function pictureShow(nodes) {
	const locations = groupBy(nodes, 'location');
	const radius = nodes.length === 1 ? 0 : Math.max(135, nodes.length * 22);
	const places = new Map(locations.flatMap(([, members]) => members).map((node, i) =>
		[node.node_name, polar(2 * Math.PI * (i - 0.5) / nodes.length, radius)]));
	const {cuts, flows, detours} = linksFind(nodes);
	const ends = pair => pair.map(name => places.get(name));
	const heights = [...places.values()].map(place => place.y);
	const [top, half] = [Math.min(...heights) - 80, Math.max(radius, 135) + 65];

	fill(part('picture'), {viewBox: [-half, top, 2 * half, Math.max(...heights) + 80 - top], class: nodes.length > 8 ? 'large' : ''}, []);
	show('picture',
		locations.filter(([name]) => name).map(([name, members]) => locationDraw(name, ends(members.map(node => node.node_name)))),
		flows.map(pair => flowDraw(...ends(pair))),
		cuts.map(pair => cutDraw(...ends(pair))),
		nodes.map(node => nodeDraw(node, places.get(node.node_name))));
	show('routes', cuts.map(([a, b]) => html('p', {class: 'CRITICAL'}, `The link between ${a} and ${b} is cut.`)), detours.map(note));
}

//
// Charts
//

function colored(element, index) {
	element.style.color = `hsl(${215 + index * 137.5} 65% var(--lightness))`;
	return element;
}

// Return the least of 2, 4, 10, 20, 40 and so on that is at least this value.
function roundUp(value) {
	const power = 10 ** Math.floor(Math.log10(value));
	return [1, 2, 4, 10].find(step => step * power >= value) * power;
}

// Draw a line for each event, and a label to its left if there is room. Elections and then later events get it first.
function eventLinesDraw(events, bottom) {
	const taken = [];

	return events.sort((a, b) => (b.event === 'elected') - (a.event === 'elected')).map(({x, event, node_name, message}) => {
		const label = `${shorten(node_name ?? '', 10)} ${event}`;
		const [start, end] = [x - 3 - label.length * LETTER_WIDTH, x - 3];
		const y = LABEL_ROWS.find(row => start >= 0 && !taken.some(other => other.y === row && other.start < end + 8 && start < other.end + 8));

		taken.push({y, start, end});
		return svg('g', {class: 'event-line'}, svg('title', {}, message),
			svg('path', {d: `M${x},${y ?? LABEL_ROWS.at(-1) + 10}V${bottom}`}), y ? svg('text', {class: 'end', x: end, y}, label) : []);
	});
}

// Draw a field of each node over time. The axis reaches at least `least`.
function chartShow(id, history, events, {field, format, least}) {
	const [left, right, top, bottom] = [58, part(id).clientWidth - 16, 34, 155];
	const names = history.at(-1).nodes.map(node => node.node_name);
	const ageOf = time => Math.max(0, Date.parse(history.at(-1).time) - Date.parse(time));
	const ages = history.map(point => ageOf(point.time));
	const minutes = Math.max(1, Math.ceil(ages[0] / MINUTE_MS));
	const series = names.map(name => history.map(point => point.nodes.find(node => node.node_name === name)?.[field]));
	const most = roundUp(series.flat().reduce((a, b) => Math.max(a, b ?? 0), least));
	const x = age => right - (right - left) * age / (minutes * MINUTE_MS);
	const y = value => bottom - (bottom - top) * value / most;
	const line = values => values.map((value, i) =>
		value == null ? '' : `${values[i - 1] == null ? 'M' : 'L'}${x(ages[i])},${y(value)}h0`).join('');

	show(id,
		svg('svg', {height: bottom + 24},
			[0, most / 2, most].map(value => [svg('path', {class: 'grid', d: `M${left},${y(value)}H${right}`}),
				svg('text', {class: 'faint end', x: left - 8, y: y(value)}, format(value))]),
			svg('text', {class: 'faint', x: left + 30, y: bottom + 14}, `${minutes} min ago`),
			svg('text', {class: 'faint end', x: right, y: bottom + 14}, 'now'),
			eventLinesDraw(events.map(event => ({...event, x: x(ageOf(event.happened_at))})).filter(event => event.x >= left), bottom),
			series.map((values, i) => colored(svg('path', {class: 'series', d: line(values)}), i))),
		html('p', {class: 'legend'}, names.map((name, i) =>
			html('span', {}, colored(html('span', {}, '● '), i), `${name} ${format(series[i].at(-1)) ?? '–'}`))));
}

//
// Lists
//

function findingsShow({findings, nodes}) {
	const worst = findings[0]?.status ?? 'OK';

	document.title = `${worst} · replp2p`;
	show('verdict', badge(worst), `${nodes.filter(node => node.state === 'active').length} of ${nodes.length} nodes active`,
		leaderText(nodes));
	show('findings', findings.length === 0 ? note('No node has found anything that needs attention.') : findings.map(f =>
		html('article', {}, html('p', {}, badge(f.status), html('b', {}, `${f.node_name}: `), f.detail), note(f.hint ?? ''))));
}

function eventsShow(events) {
	const when = time => new Date(time).toDateString() === new Date().toDateString() ? clock(time) : moment(time);

	show('events', events.length === 0 ? note('None is known.') : events.map(e => html('article', {},
		html('p', {}, html('span', {class: 'faint'}, when(e.happened_at)), ' ', html('b', {}, `${e.node_name ?? ''} ${e.event}: `), e.message))));
}

function nodesShow(nodes) {
	show('nodes',
		table(['Node', 'Health', 'State', 'Lag', 'Transactions behind', 'Written/s', 'Applied/s', 'Logs', 'Role', 'Location'],
			nodes.map(n => [html('b', {}, n.node_name), badge(n.health), stateOf(n), duration(n.lag_seconds), number(n.lag_transactions),
				number(n.written_per_second), number(n.applied_per_second), bytes(n.log_bytes),
				n.hubs ? `${n.role}, spoke of ${n.hubs.join(', ')}` : n.role, n.location])),
		nodes.filter(n => n.error).map(n => note(`Could not ask ${n.node_name}: ${n.error}`)));
}

// Several nodes find the same conflict, so a sum would count it several times.
function conflictsShow(nodes) {
	const tables = groupBy(nodes.flatMap(node => node.table_conflicts ?? []), 'relation')
		.map(([name, counts]) => [name ?? 'other tables', Math.max(...counts.map(c => c.count))]);

	show('conflicts', table(['Table', 'Most on one node'],
		tables.sort((a, b) => b[1] - a[1]).map(([name, count]) => [name, number(count)]), 'There are no conflicts.'));
}

// Return the row that was kept above the row that was lost. Values that differ are bold.
function conflictDraw(conflict) {
	const {columns, lost_origin} = conflict;
	const row = (title, side) => [title, ...columns.map(c => html(c.differs ? 'b' : 'span', {}, shorten(c[side] ?? 'NULL', 199)))];
	const rows = [conflict.has_kept && row('kept', 'kept'), conflict.has_lost && row(lost_origin ? `lost by ${lost_origin}` : 'lost', 'lost')];

	return html('article', {},
		html('p', {}, html('span', {class: 'faint'}, moment(conflict.detected_at)), ' ', html('b', {}, conflict.relation), ` ${conflict.key ?? ''}: `,
			[conflict.conflict_type, conflict.resolution, conflict.message].filter(Boolean).join(', ')),
		table(['', ...columns.map(c => c.name)], rows.filter(Boolean), ''));
}

function progressShow(nodes) {
	const joins = nodes.filter(node => node.join).map(({node_name, join}) => html('article', {},
		html('p', {}, html('b', {}, node_name), ` joins: ${join.phase}`),
		html('progress', join.bytes_total ? {max: join.bytes_total, value: join.bytes_processed} : {}),
		note(`${join.tables_processed} of ${join.tables_total} tables, ${bytes(join.bytes_processed)} of ${bytes(join.bytes_total)}`),
		note(join.last_error ?? join.waits_for ?? '')));
	const repairs = nodes.filter(node => node.repair).map(({node_name, repair}) => html('article', {},
		html('p', {}, html('b', {}, node_name), ` repairs ${repair.relation} from ${repair.from_node}`),
		html('progress', {}),
		note(`${number(repair.rows_written)} rows written, ${bytes(repair.bytes_received)} received`)));

	show('progress', joins.length + repairs.length ? [joins, repairs] : note('None is running.'));
}

function placementsShow(placements) {
	const replica = p => p.state === 'active' ? p.node_name : `${p.node_name} (${p.state})`;

	show('placements', table(['Table', 'Nodes'],
		groupBy(placements, 'relation').map(([name, replicas]) => [name, replicas.map(replica).join(', ')]),
		'All tables are on all nodes.'));
}

function feedsShow(feeds) {
	part('feeds').parentNode.hidden = feeds.length === 0;
	show('feeds', table(['Partner', 'Direction', 'Table', 'State', 'Lag', 'Node', 'Error'],
		feeds.map(f => [html('b', {}, f.partner), f.direction, f.relation, f.state, duration(f.lag_seconds), f.node_name, f.error_message]), ''));
}

//
// Updates
//

async function get(path) {
	const response = await fetch(path, {signal: AbortSignal.timeout(TIMEOUT_MS)});
	if (!response.ok)
		throw new Error(await response.text());
	return response.json();
}

let history = [];

// Add a summary to the history. After a pause, such as that of a hidden tab, the server has the missing points.
async function historyExtend({time, nodes}) {
	const age = point => Date.parse(time) - Date.parse(point.time);

	if (history.length === 0 || age(history.at(-1)) > 2 * TIMEOUT_MS)
		history = await get('history');
	history = history.filter(point => age(point) > 0 && age(point) <= HISTORY_MS);
	history.push({time, nodes: nodes.map(({node_name, lag_seconds, written_per_second}) => ({node_name, lag_seconds, written_per_second}))});
}

async function update() {
	try {
		const group = await get('status');
		const events = group.events ?? [];

		await historyExtend(group);
		pictureShow(group.nodes);
		chartShow('lag', history, events, {field: 'lag_seconds', format: duration, least: 0.1});
		chartShow('throughput', history, events, {field: 'written_per_second', format: number, least: 10});
		findingsShow(group);
		eventsShow(events);
		nodesShow(group.nodes);
		conflictsShow(group.nodes);
		progressShow(group.nodes);
		placementsShow(group.placements);
		feedsShow(group.feeds);
		show('updated', `as of ${clock(group.time)}`);
		part('failure').hidden = true;
	} catch (error) {
		document.title = 'UNKNOWN · replp2p';
		show('verdict', badge('UNKNOWN'));
		show('failure', `This page is out of date: ${error.message}`);
		part('failure').hidden = false;
	}
	setTimeout(update, POLL_MS);
}

// Each of these requests is a query on the node, so they are rare.
async function rowsUpdate() {
	try {
		if (!document.hidden) {
			const conflicts = await get('conflicts');
			show('rows', conflicts.length ? conflicts.map(conflictDraw) : note('There are none in the tables that the chosen role may read.'));
		}
	} catch (error) {
		show('rows', note(`They are not shown: ${error.message}`));
	}
	setTimeout(rowsUpdate, ROWS_POLL_MS);
}

update();
rowsUpdate();
