import { language, speaker } from '../language'

/** What the page of the mesh says. English is also the key; a {} is for what differs. */
const chinese: Record<string, string> = {
  'Cluster map': '集群地图',
  'To sign in, open the operator link printed by edge-node dev.': '请打开 edge-node dev 打印的运维链接登录。',
  'Connecting to the cluster': '正在连接集群',
  'No response, retrying': '没有响应，正在重试',
  live: '实时',
  nodes: '个节点',
  node: '个节点',
  'of {} responding': '，共 {} 个',
  regions: '个地区',
  region: '个地区',
  'leads {}': '领导 {} 组',
  'readers {} · ack {}': '读者 {} · 确认 {}',
  'What users wait for': '用户的等待时间',
  'To the readers': '送达读者',
  'To the ack': '收到确认',
  'Sends to its own rooms': '发往本地区房间的消息',
  'Estimates for each region’s own rooms: the measured round trips, plus 3 ms for the node and its disk. Readers without early delivery wait as long as the ack.':
    '针对各地区自有房间的估算：实测往返时间，加上节点和磁盘的 3 ms。未启用提前投递的读者，等待时间与确认相同。',
  'not responding': '无响应',
  'Map of the cluster': '集群地图',
  'Message traces': '消息追踪',
  Room: '房间',
  Seq: '编号',
  Find: '查找',
  'No trace found. Nodes keep only their most recent samples.': '未找到追踪记录。节点只保留最新的样本。',
  'Send a message in a room to see its trace here.': '在房间里说点什么，就会出现在这里。',
  'in transit': '在途中',
  'not committed': '未进入房间',
  'Steps on each node, in milliseconds since the first node received the message': '各节点的处理，自第一个节点收到起的毫秒数',
  'On the command line:': '在命令行查看：',
  'Start (ms)': '时刻 ms',
  'Duration (ms)': '用时 ms',
  Node: '节点',
  Step: '处理',
  'receives from {}': '从 {} 收到',
  'and forwards to {}': '，转交给 {}',
  'stores on disk until the room is reachable': '先保存在磁盘上，直到能到达房间',
  'replicates to the voters as leader': '领导该组，交给各投票副本',
  'applies the committed entry': '应用多数副本已有的内容',
  'detour through {}': '绕行 {}',
  'another node': '另一个节点',
  'sends to {}': '写给 {}',
  'acknowledges to {}': '告知 {} 消息已进入房间',
  'Messages per second': '每秒消息数',
  'Deliveries per second': '每秒投递数',
  Sessions: '会话',
  'Round trip to other regions (ms)': '到其他地区的往返时间 ms',
  Nodes: '节点',
  Links: '链路',
  Groups: '组',
  Region: '地区',
  State: '状态',
  'Groups led': '领导的组',
  Version: '版本',
  From: '从',
  To: '到',
  Path: '方式',
  'Round trip': '往返时间',
  Traffic: '流量',
  Group: '组',
  Home: '归属地',
  Leader: '领导者',
  Rooms: '房间数',
  'Room counts include inboxes and system rooms.': '收件箱和系统房间也计算在内。',
  Replicas: '副本',
  'no leader': '没有领导者',
  'Some groups or links are not shown.': '还有更多的组或链路没有显示。',
  alive: '正常',
  draining: '排空中',
  leaving: '离开中',
  left: '已离开',
  failed: '失效',
  offline: '离线',
  revoked: '已吊销',
  unknown: '未知',
}

export const say = speaker(chinese)

/** A number and what it counts. */
export const count = (n: number, one: string, more: string) => `${n} ${say(n === 1 ? one : more)}`

const clock = new Intl.DateTimeFormat(language, { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' })
export const timeOf = (at: string) => clock.format(new Date(at))

const whole = new Intl.NumberFormat(language, { maximumFractionDigits: 0 })
const short = new Intl.NumberFormat(language, { notation: 'compact', maximumFractionDigits: 1 })
export const compact = (n: number) => short.format(n)
export const millis = (ms: number) => (ms ? `${ms < 10 ? ms.toFixed(1) : whole.format(ms)} ms` : '–')
export const estimate = (ms?: number) => (ms === undefined ? say('unknown') : `${whole.format(ms)} ms`)
export const percent = (n?: number) => (n === undefined ? '–' : `${n}%`)
export const rate = (bytes: number) => `${(bytes / 1000).toFixed(1)} kB/s`
