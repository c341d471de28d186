import type { Call, CallState } from '@starling-im/client/calls'
import { type ReactNode, useEffect, useRef, useState } from 'react'
import { useLabels } from '../components/labels.js'

/** Plays one track. Audio has its own element, because a video element is silent until its first frame. */
export function Player({
  track,
  label,
  source,
  speaker,
}: {
  track: MediaStreamTrack
  label?: string
  source?: string
  speaker?: string
}): ReactNode {
  const ref = useRef<HTMLVideoElement>(null)
  useEffect(() => {
    const element = ref.current
    if (!element) return
    element.srcObject = new MediaStream([track])
    return () => {
      element.srcObject = null
    }
  }, [track])
  useEffect(() => {
    if (speaker) ref.current?.setSinkId(speaker).catch(console.warn)
  }, [speaker])
  const Tag = track.kind as 'video'
  return <Tag ref={ref} autoPlay playsInline muted={track.kind === 'video'} aria-label={label} data-source={source} />
}

interface DeviceChoiceProps {
  call: Pick<Call, 'setMicrophone'> & Partial<Pick<Call, 'setVideo'>>
  state: Pick<CallState, 'localAudio' | 'localVideo' | 'video'>
  speaker: string
  onSpeaker(id: string): void
}

export function DeviceChoice({ call, state: { localAudio, localVideo, video }, speaker, onSpeaker }: DeviceChoiceProps): ReactNode {
  const labels = useLabels()
  const [devices, setDevices] = useState<MediaDeviceInfo[]>([])
  // Browsers list cameras only after one was opened.
  useEffect(() => {
    const load = () => navigator.mediaDevices.enumerateDevices().then(setDevices, console.warn)
    void load()
    navigator.mediaDevices.addEventListener('devicechange', load)
    return () => navigator.mediaDevices.removeEventListener('devicechange', load)
  }, [video])
  const choice = (kind: MediaDeviceKind, label: string, value: string | undefined, choose: (id: string) => void) => {
    const options = devices.filter((device) => device.kind === kind && device.deviceId)
    return (
      options.length > 0 && (
        <label>
          {label}
          <select className="starling-input" name={kind} value={value ?? ''} onChange={(event) => choose(event.currentTarget.value)}>
            <option value="" hidden />
            {options.map((device, i) => (
              <option key={device.deviceId} value={device.deviceId}>
                {device.label || `${label} ${i + 1}`}
              </option>
            ))}
          </select>
        </label>
      )
    )
  }
  return (
    <>
      {choice('audioinput', labels.microphone, localAudio?.getSettings().deviceId, (id) => call.setMicrophone(id))}
      {video === 'camera' && choice('videoinput', labels.camera, localVideo?.getSettings().deviceId, (id) => call.setVideo?.('camera', id))}
      {'setSinkId' in HTMLMediaElement.prototype && choice('audiooutput', labels.speaker, speaker || 'default', onSpeaker)}
    </>
  )
}

/** Plays a tone every three seconds while a call rings. Browsers keep a page silent until the user has clicked in it. */
export function useRingtone(phase: CallState['phase']): void {
  useEffect(() => {
    if (phase !== 'incoming' && phase !== 'ringing') return
    const context = new AudioContext()
    const { sampleRate } = context
    const [hertz, volume, pulses] = phase === 'incoming' ? [740, 0.25, 4] : [425, 0.06, 1]
    const buffer = context.createBuffer(1, 3 * sampleRate, sampleRate)
    const sample = (time: number) => volume * Math.sin(Math.PI * pulses * time) * Math.sin(2 * Math.PI * hertz * time)
    buffer.getChannelData(0).set(Array.from({ length: sampleRate }, (_, i) => sample(i / sampleRate)))
    const tone = new AudioBufferSourceNode(context, { buffer, loop: true }) // a hidden tab delays timers
    tone.connect(context.destination)
    tone.start()
    return () => void context.close()
  }, [phase])
}
